#!/bin/sh
# Written by promenade, which joins after the packages and scripts of the user-data.
systemctl restart promenade.service && exit
cat /var/lib/promenade/reason >&2
exit 1
