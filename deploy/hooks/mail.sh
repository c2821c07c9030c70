#!/bin/sh
# A hook: sends the event as a mail. See docs/setup/monitoring.md#mail.
# It talks to the mail server itself, because the systemd unit does not let sendmail gain privileges or write to its queue.
#
#   mail.sh SMTP-URL FROM TO [CURL-OPTION...]
#
# FROM and TO are written as in a mail's header: 'Lockstep <lockstep@example.com>' and 'dba@example.com, "Doe, J." <j@example.com>'.
if [ $# -lt 3 ]; then
	echo "usage: mail.sh SMTP-URL FROM TO [CURL-OPTION...]" >&2
	exit 2
fi
url=$1 from=$2 to=$3
shift 3

export LC_ALL=C
ascii() { printf %s "$1" | tr -cs '!-~' ' ' | cut -c -900; } # one short line, as a header requires
# addresses prints the bare addresses of a header, one on each line. A quoted string before an @ is part of the address.
addresses() {
	printf '%s\n' "$1" | sed -E 's/"([^"\\]|\\.)*" *</</g' | tr , '\n' | sed 's/.*<//; s/>.*//; s/^ *//; s/ *$//; /^$/d'
}

sender=$(addresses "$from")
recipients=$(addresses "$to")
count=0
while read -r recipient; do
	set -- --mail-rcpt "$recipient" "$@"
	count=$((count + 1))
done <<END
$recipients
END
# One mailbox that no longer exists must not keep the alarm from the others.
if [ "$count" -gt 1 ]; then set -- --mail-rcpt-allowfails "$@"; fi

# curl greets with the URL's path, or else with the host's short name, which strict relays refuse.
case ${url#*://} in
*/?*) ;;
*)
	host=$(uname -n)
	full=$(timeout 2 hostname --fqdn 2>/dev/null)
	case $full in "$host".*) host=$full ;; esac # /etc/hosts can make it "localhost"
	url=${url%/}/$host
	;;
esac

body="$LOCKSTEP_REASON

Primary: ${LOCKSTEP_PRIMARY_NAME:-none}. Reported by $LOCKSTEP_MONITOR at $LOCKSTEP_TIME."

curl --silent --show-error --crlf --url "$url" --mail-from "$sender" "$@" --upload-file - <<END
From: $(ascii "$from")
To: $(ascii "$to")
Date: $(date -R)
Subject: $(ascii "$LOCKSTEP_CLUSTER: $LOCKSTEP_EVENT $LOCKSTEP_EVENT_SERVER${LOCKSTEP_SUMMARY:+ - $LOCKSTEP_SUMMARY}")
Message-ID: <$(date +%s%N).$$@$(ascii "${sender##*@}")>
MIME-Version: 1.0
Content-Type: text/plain; charset=UTF-8
Content-Transfer-Encoding: base64

$(printf '%s\n' "$body" | base64)
END
