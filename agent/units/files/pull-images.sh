#!/bin/sh
## usage: pull-images crictl|docker IMAGE...
## Pulls the images that the node lacks. Without the client, they are left to kubelet.
client=$1
shift
command -v "$client" >/dev/null || exit 0

is_present() {
	if [ "$client" = docker ]; then docker image inspect "$1"; else crictl inspecti "$1"; fi
}

for image; do
	is_present "$image" >/dev/null 2>&1 || "$client" pull "$image" || exit
done
