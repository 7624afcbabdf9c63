#!/bin/sh
## Each line of the list is: ARCHIVE DIGEST NAME.
# Written by promenade. Imports the images of /var/lib/promenade/images/list into containerd
# where they are not there yet, and pins them: kubelet's garbage collection leaves
# them alone (containerd, internal/cri/labels).
set -u
dir=/var/lib/promenade/images
pin=io.cri-containerd.pinned=pinned
started=
running=
retry=
imported=
failed=0

images() {
	ctr --namespace k8s.io images "$@" </dev/null
}

look() {
	# shellcheck disable=SC2046 # one filter for each name
	known=$(images ls $(sed 's/.* /name==/' "$dir/list") | sed 's/^/ /')
}

has() { # TEXT NAME: the digest or a label, or - for any
	printf '%s\n' "$known" | grep -F -- " $2 " | grep -qF -- "${1#-}"
}

is_among() { # WORD WORDS
	case " $2 " in *" $1 "*) ;; *) return 1 ;; esac
}

drop() { # NAME: kubelet pulls no image that is there, however little of it
	case $(images check "name==$1") in
	*' incomplete '*false*) images rm "$1" ;;
	esac
}

await_imports() {
	for job in $running; do
		wait "${job%%:*}" || retry="$retry ${job#*:}"
	done
	running=
}

# One import keeps less than one core busy, so up to 12 run at once.
look
while read -r archive digest name; do
	if [ "$digest" != ! ] && ! is_among "$archive" "$started" && ! has "$digest" "$name"; then
		images import@options@ "$dir/$archive" &
		running="$running $!:$archive" started="$started $archive"
		[ "$(echo "$running" | wc -w)" -lt 12 ] || await_imports
	fi
done <"$dir/list"
await_imports
[ -z "$started" ] || look

# An import is repeated on its own if it has failed, or if another archive has taken the name of its image.
while read -r archive digest name; do
	[ "$digest" != ! ] || { drop "$name"; continue; }
	if ! is_among "$archive" "$imported" && { is_among "$archive" "$retry" || ! has "$digest" "$name"; }; then
		images import@options@ "$dir/$archive" || {
			# One that cannot be unpacked keeps others out.
			failed=1
			images import --no-unpack "$dir/$archive"
		}
		imported="$imported $archive"
		look
	fi
	[ $failed = 0 ] || drop "$name"
	has $pin "$name" || images label "$name" $pin >/dev/null || failed=1
done <"$dir/list"

# Those of an earlier list are left to the garbage collection, or each upgrade would fill the disk.
[ ! -f "$dir/pinned" ] || while read -r archive digest name; do
	cut -d ' ' -f 3 "$dir/list" | grep -qxF -- "$name" ||
		images label "$name" io.cri-containerd.pinned= >/dev/null
done <"$dir/pinned"
cmp -s "$dir/list" "$dir/pinned" || cp "$dir/list" "$dir/pinned"
exit $failed
