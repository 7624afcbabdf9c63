#!/bin/sh
# Written by promenade. The user-data's last steps may have replaced the runtime's configuration, or broken it.
[ -e /etc/promenade/instance ] || exit 0
before=$(cksum /etc/containerd/config.toml 2>&1)
/usr/local/sbin/promenade first-boot || exit
[ "$before" = "$(cksum /etc/containerd/config.toml 2>&1)" ] || exec systemctl restart @engine@.service
exec systemctl start @engine@.service
