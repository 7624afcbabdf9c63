## /init of initramfs-tools sources this before it runs the scripts that ORDER lists.
mkdir -p /scripts/init-bottom
echo 'sh /promenade/hand-over' >>/scripts/init-bottom/ORDER
