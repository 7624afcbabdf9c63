#!/bin/sh
## Each line of the list is: ARCHIVE DIGEST NAME.
# Written by promenade. Imports the images of /var/lib/promenade/images/list into containerd
# where they are not there yet, and pins them: kubelet's garbage collection leaves
# them alone (containerd, internal/cri/labels).
set -u
dir=/var/lib/promenade/images
imported=
failed=0

has() { # DIGEST NAME
	line=$(ctr --namespace k8s.io images ls "name==$2" | tail -n +2)
	case $line in
	'') return 1 ;;
	*) [ "$1" = - ] || case $line in *"$1"*) ;; *) return 1 ;; esac ;;
	esac
}

drop() { # NAME: kubelet pulls no image that is there, however little of it
	case $(ctr --namespace k8s.io images check "name==$1" </dev/null) in
	*' incomplete '*false*) ctr --namespace k8s.io images rm "$1" </dev/null ;;
	esac
}

while read -r archive digest name; do
	[ "$digest" != ! ] || { drop "$name"; continue; }
	case " $imported " in
	*" $archive "*) ;;
	*)
		if ! has "$digest" "$name"; then
			ctr --namespace k8s.io images import@options@ "$dir/$archive" </dev/null || {
				# One that cannot be unpacked keeps others out.
				failed=1
				ctr --namespace k8s.io images import --no-unpack "$dir/$archive" </dev/null
			}
			imported="$imported $archive"
		fi
		;;
	esac
	[ $failed = 0 ] || drop "$name"
	ctr --namespace k8s.io images label "$name" io.cri-containerd.pinned=pinned </dev/null >/dev/null || failed=1
done <"$dir/list"

# Those of an earlier list are left to the garbage collection, or each upgrade would fill the disk.
[ ! -f "$dir/pinned" ] || while read -r archive digest name; do
	cut -d ' ' -f 3 "$dir/list" | grep -qxF -- "$name" ||
		ctr --namespace k8s.io images label "$name" io.cri-containerd.pinned= </dev/null >/dev/null
done <"$dir/pinned"
cmp -s "$dir/list" "$dir/pinned" || cp "$dir/list" "$dir/pinned"
exit $failed
