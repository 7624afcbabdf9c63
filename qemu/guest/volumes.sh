# SPDX-License-Identifier: MIT
# shellcheck shell=sh disable=SC2154
# The part of disk.sh for a root in the group debian-vg, under BIOS. By $root:
#   lvm, md    the empty disks that Debian's installer has made (partman/README.md) are filled
#   multipath  an imitation of such a disk, which the OS knows as mpatha
#   luks       one whose partition 5 is encrypted; the initramfs has the key, because nobody types here
# The OS's own lvm2 judges at each boot what lvm.py writes for the imitations.

boot_uuid=0d9f0a44-0000-4000-8000-00000000b007
luks_uuid=0d9f0a44-0000-4000-8000-00000000015c

write_fstab() {
	cat >"$tree/etc/fstab" <<END
# <file system> <mount point>   <type>  <options>       <dump>  <pass>
/dev/mapper/debian--vg-root /               ext4    errors=remount-ro 0       1
UUID=$boot_uuid /boot           ext4    defaults        0       2
/dev/mapper/debian--vg-var /var            ext4    defaults        0       2
/dev/mapper/debian--vg-swap_1 none            swap    sw              0       0
/dev/sr0        /media/cdrom0   udf,iso9660 user,noauto     0       0
END
}

# The words behind rig.installed are those of ARGUMENTS in rig.py, without the console.
write_menu() { # RELEASE
	mkdir -p "$tree/boot/grub"
	cat >"$tree/boot/grub/grub.cfg" <<END
set default="0"
menuentry 'Debian GNU/Linux' --class debian \$menuentry_id_option 'gnulinux-simple' {
	search --no-floppy --fs-uuid --set=root $boot_uuid
	linux	/vmlinuz-$1 root=/dev/mapper/debian--vg-root ro rig.installed quiet no_timer_check \
mitigations=off systemd.show_status=0 systemd.default_device_timeout_sec=600
	initrd	/initrd.img-$1
}
submenu 'Advanced options for Debian GNU/Linux' \$menuentry_id_option 'gnulinux-advanced' {
	menuentry 'Debian GNU/Linux, with Linux $1 (recovery mode)' --class debian {
		linux	/vmlinuz-$1 root=/dev/mapper/debian--vg-root ro single
		initrd	/initrd.img-$1
	}
}
END
}

# Tells the OS what it lies on. Its initramfs gets what update-initramfs would copy there.
describe_stack() { # INITRD
	more=$work/initrd
	mkdir -p "$more/etc/mdadm" "$more/cryptroot" "$tree/etc/multipath"
	case $root in
	lvm | md)
		cp -R "$here/partman/$root/etc" "$tree"
		[ "$root" != md ] || cat "$here/partman/md/arrays" >>"$tree/etc/mdadm/mdadm.conf"
		cp "$tree/etc/mdadm/mdadm.conf" "$more/etc/mdadm/"
		cp -R "$here/partman/$root/etc/initramfs-tools" "$more/conf"
		;;
	multipath)
		printf 'defaults {\n\tuser_friendly_names yes\n}\n' >"$tree/etc/multipath.conf"
		echo /35000c50015ea71ad/ >"$tree/etc/multipath/wwids"
		echo mpatha 35000c50015ea71ad >"$tree/etc/multipath/bindings"
		;;
	luks)
		echo "vda5_crypt UUID=$luks_uuid none luks,discard,x-initrd.attach" >"$tree/etc/crypttab"
		sed 's,none,/cryptroot/key,' "$tree/etc/crypttab" >"$more/cryptroot/crypttab"
		printf rig >"$more/cryptroot/key"
		;;
	esac
	truncate -s %4 "$1"
	(cd "$more" && find . -mindepth 1 | cpio --quiet -o -H newc -R 0:0) >>"$1"
}

# Encrypts the rest of the disk, whose first 16 MiB become the header.
encrypt() { # START-MIB
	dd if="$out/disk.raw" of="$work/data" bs=1M skip="$1" conv=sparse status=none
	cryptsetup reencrypt -q --encrypt --disable-locks --force-offline-reencrypt --resilience none \
		--header "$work/header" --uuid "$luks_uuid" --offset 32768 --sector-size 512 \
		--key-file "$work/initrd/cryptroot/key" --pbkdf pbkdf2 --pbkdf-force-iterations 1000 \
		"$work/data"
	for file in data header; do
		dd if="$work/$file" of="$out/disk.raw" bs=1M seek="$1" conv=notrunc status=none
	done
}

fill_recorded() {
	# One time for all inodes, so that the halves of a mirror are the same.
	E2FSPROGS_FAKE_TIME=$(date +%s)
	export E2FSPROGS_FAKE_TIME
	tar -C "$out" --no-same-owner -xf "$here/partman/$root/disks.tar.xz"
	while read -r folder start; do
		[ -d "$work/$folder" ] || cp -a "$tree/$folder" "$work" # /home and /tmp, which are empty
		"$here/fill.py" "$out/disk.raw" "$start" "$work/$folder"
		[ "$root" != md ] || "$here/fill.py" "$out/mirror.raw" "$start" "$work/$folder"
	done <"$here/partman/$root/places"
}

imitate() {
	# In MiB: where the physical volume begins, behind the header of its partition.
	pv=257
	[ "$root" != luks ] || pv=273
	root_mib=1280
	end=$((pv + 1 + root_mib + var_mib + 64))
	truncate -s "${end}M" "$out/disk.raw"
	printf '%s\n' '1MiB,255MiB,83,*' 256MiB,,5 257MiB,,8e | sfdisk -q "$out/disk.raw"
	make_ext4 boot "$work/boot" 1 254
	tune2fs -U "$boot_uuid" "$out/disk.raw?offset=1048576" >/dev/null
	"$here/lvm.py" "$out/disk.raw" "$pv" debian-vg root=$root_mib var="$var_mib" swap_1=64
	make_ext4 root "$tree" $((pv + 1)) $root_mib
	make_ext4 var "$work/var" $((pv + 1 + root_mib)) "$var_mib"
	make_swap $((end - 64)) 64
	[ "$root" != luks ] || encrypt 257
}

make_volumes() {
	release=$(basename "$tree"/boot/vmlinuz-* | cut -d - -f 2-)
	write_fstab
	ln -sf /dev/null "$tree/etc/systemd/zram-generator.conf" # the installer sets up no zram
	describe_stack "$tree/boot/initrd.img-$release"
	boot_uuid=$(sed -n 's,^UUID=\([^ ]*\) */boot .*,\1,p' "$tree/etc/fstab")
	write_menu "$release"
	mv "$tree/boot" "$work/boot"
	mkdir "$tree/boot"
	case $root in
	lvm | md) fill_recorded ;;
	*) imitate ;;
	esac
}
