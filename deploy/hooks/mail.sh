#!/bin/sh
# A hook: sends the event as a mail. See docs/setup/monitoring.md#mail.
# It talks to the mail server itself, because the systemd unit does not let sendmail gain privileges or write to its queue.
#
#   mail.sh SMTP-URL FROM TO [CURL-OPTION...]
if [ $# -lt 3 ]; then
	echo "usage: mail.sh SMTP-URL FROM TO [CURL-OPTION...]" >&2
	exit 2
fi
url=$1 from=$2 to=$3
shift 3

export LC_ALL=C
ascii() { printf %s "$1" | tr -cs '!-~' ' ' | cut -c -900; } # one short line, as a header requires
body="$LOCKSTEP_REASON

Primary: ${LOCKSTEP_PRIMARY_NAME:-none}. Reported by $LOCKSTEP_MONITOR at $LOCKSTEP_TIME."

curl --silent --show-error --crlf --url "$url" --mail-from "$from" --mail-rcpt "$to" "$@" --upload-file - <<END
From: $(ascii "$from")
To: $(ascii "$to")
Date: $(date -R)
Subject: $(ascii "$LOCKSTEP_CLUSTER: $LOCKSTEP_EVENT $LOCKSTEP_EVENT_SERVER${LOCKSTEP_SUMMARY:+ - $LOCKSTEP_SUMMARY}")
Message-ID: <$(date +%s%N).$$@$(ascii "${from##*@}")>
MIME-Version: 1.0
Content-Type: text/plain; charset=UTF-8
Content-Transfer-Encoding: base64

$(printf '%s\n' "$body" | base64)
END
