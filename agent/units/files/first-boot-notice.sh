#!/bin/sh
# Written by promenade, which takes it away when this instance is prepared.
cat "${0%/*}/../../../promenade/reason" >&2
exit 1
