# SPDX-License-Identifier: MIT
# shellcheck shell=sh disable=SC2034,SC2317 # user_data.py puts what calls it in the place of FILES
# At every boot, before anything else starts. Only what differs is written, beside its place, and renamed:
# what a power cut has spoilt, the next boot fixes. (write_files runs once, whether it came to its end or not.)
# Terraform's templatefile() must find nothing to expand here, so no variable has braces.
# cloud-init only logs the failure of a boothook, but a per-boot script that fails becomes its status.
notice="/var/lib/cloud/scripts/per-boot/promenade: the user-data is cut off or its boothook failed"
ln -sf /bin/false "$notice"
(
set -eu
own=/var/lib/cloud/instance/promenade
units=/etc/systemd/system
changed=
put() { # FILE MODE DECODER <TEXT
	mkdir -p "$(dirname "$1")"
	(umask 077 && $3 >"$1.new")
	if [ -e "$1" ] && [ "$(sha256sum <"$1")" = "$(sha256sum <"$1.new")" ]; then
		rm "$1.new"
	else
		chmod "$2" "$1.new"
		mv -f "$1.new" "$1"
		changed=1
	fi
}
unpack() {
	base64 -d | gzip -d
}
enable() {
	link=$units/multi-user.target.wants/promenade.service
	[ ! -L "$link" ] || return 0
	mkdir -p "$(dirname "$link")"
	ln -s ../promenade.service "$link"
}
# Text that is appended to the user-data follows this script, or the last MIME boundary. cloud-init reads its configuration
# again after the boothooks. Its second vendor data ranks just below user-data; cloud.cfg.d is for a cloud that has its own.
# The report has another prefix than the notice, because the agent removes those when it succeeds.
appended() { # BOOTHOOK
	cd /var/lib/cloud/instance
	link=/etc/cloud/cloud.cfg.d/99-promenade.cfg
	report="/var/lib/cloud/scripts/per-boot/user-data: appended text is not cloud-config, or another part has its key"
	[ ! -e $own/keys ] || rm -f $own/keys vendor2-cloud-config.txt
	rm -f $link "$report"
	text=$(sed '1,/^#PROMENADE/d' "$1"; gzip -cdf user-data.txt | sed -E '1,/^--[0-9a-f]{24}--/d')
	[ -n "$text" ] || return 0
	first=$(printf '%s\n' "$text" | grep -Evm1 '^(\s*(#|$)|---\s*$)') || return 0
	printf '%s\n' "$first" | grep -Eq '^\W?\w(\w|-)*\W?:(\s|$)' || { ln -s /bin/false "$report"; return; }
	(umask 077 && printf '%s\n' "$text" | tee $own/keys >vendor2-cloud-config.txt)
	ln -s $own/keys $link
	printf '#!/bin/sh\n! grep -Eo "^[a-z0-9_-]+:" %s | sed s/^/^/ | grep -qsf - %s\n' $own/keys "$PWD/cloud-config.txt" >"$report"
	chmod +x "$report"
}
# FILES
# As a bootcmd, this has no argument, and cloud-init has read the appended keys itself.
[ $# = 0 ] || appended "$1"
# The engine and kubelet may wait in this very boot already: their gates hold them from here on. Waiting
# for the unit here would wait for this script.
if [ -n "$changed" ]; then
	systemctl daemon-reload
	systemctl start --no-block promenade.service
fi
rm -f "$notice"
)
