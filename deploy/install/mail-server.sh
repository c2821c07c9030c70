#!/bin/bash
# Speaks enough SMTP for curl on its standard input and output, and appends each mail to /var/mail/all.
reply() { printf '%s\r\n' "$*"; }
reply 220 ready
while read -r command; do
	case $command in
	DATA*) reply 354 continue && sed -u 's/\r//; /^\.$/q' >>/var/mail/all ;;
	QUIT*) reply 221 closing && exit ;;
	esac
	reply 250 OK
done
