#!/bin/sh
# SPDX-License-Identifier: MIT
# Builds the real Kubernetes that the tests run against, and prints the folder with its programs.
# `build.sh servers` builds the provisioning servers of agent/doc: Matchbox, and those of Tinkerbell.
# usage: build.sh [newest|previous|older|patch|cni|runtime|helm|servers|arm64|e2e|unpackaged]
#   newest   the newest minor that builds here   older   the oldest that still gets patches
#   previous the minor before the newest, with the etcd before the newest   arm64   the newest kubelet for arm64
#   patch    three programs of the newest, linked as its next patch release: something to upgrade to in seconds
#   cni      the CNI plugins that flannel needs   runtime  containerd, runc and crictl, linked statically
#   e2e      the newest e2e.test, and the programs and files of its images
#   unpackaged  what neither Debian nor conda-forge has in a version that fits
# The first three bring etcd, CoreDNS and flannel. KUBE_BIN=DIR prints DIR, after a look at what is in it.
#
# Every module has its versions in MODULE/go.mod and MODULE/go.sum; what was built is kept by the hash
# of those, the flags and the toolchain, so nothing stale is ever used. The result is also reachable as
# CACHE/kube/current (or older). JOBS and NICE say how hard to work.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/promenade
top=$cache/kube
set=${1:-newest}
programs="kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubeadm kubectl
etcd etcdctl etcdutl coredns flanneld flannel-cni"

die() {
	echo "kube/build.sh: $*" >&2
	exit 1
}

case $set in
newest) modules="etcd kubernetes coredns flannel flannel-cni" link=current ;;
older) modules="etcd kubernetes-older coredns flannel flannel-cni" link=older ;;
previous) modules="etcd-previous kubernetes-previous coredns flannel flannel-cni" link=previous ;;
patch) modules="kubernetes-patch" link=patch ;;
arm64) modules="kubernetes-arm64" link=arm64 ;;
cni) modules="cni" link=cni ;;
runtime) modules="containerd runc crictl" link=runtime ;;
unpackaged) modules="etcd-previous coredns flannel flannel-cni containerd crictl" link=unpackaged ;;
e2e) modules="kubernetes-e2e" link=e2e ;;
helm) modules="helm" link=helm ;;
servers) modules="matchbox tinkerbell" link=servers ;;
*) sed -n '5,12s/^# //p' "$0" >&2; exit 2 ;;
esac

if [ -n "${KUBE_BIN:-}" ] && { [ "$set" = newest ] || [ "$set" = older ]; }; then
	for program in $programs; do
		[ -x "$KUBE_BIN/$program" ] || die "KUBE_BIN: no program '$program' in '$KUBE_BIN'"
	done
	echo "$KUBE_BIN"
	exit 0
fi

source_of() { # FOLDER
	set -- "${1%-patch}"
	echo "${1%-arm64}"
}

# Version that a module is asked for in its go.mod.
version_of() { # FOLDER MODULE
	sed -n "s|^[[:space:]]*\(require \)\{0,1\}$2 \(v[^ ]*\).*|\2|p" "$here/$1/go.mod" | head -n 1
}

# kubeadm and the API server read their version from the linker. A release candidate is built as the release
# that it becomes, because roles name releases only. The date is fixed: same sources, same bytes.
kubernetes_flags() { # VERSION
	set -- "${1%%-*}"
	rest=${1#v*.}
	for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
		printf -- '-X %s.%s ' "$package" "gitVersion=$1" "$package" "gitMajor=1" \
			"$package" "gitMinor=${rest%%.*}" "$package" "gitTreeState=clean" \
			"$package" "buildDate=2024-01-01T00:00:00Z"
	done
}

linker_flags() { # FOLDER
	printf -- '-s -w '
	case $1 in
	kubernetes-patch) kubernetes_flags "$(version_of kubernetes k8s.io/kubernetes | awk -F '[.-]' '{ print $1 "." $2 "." $3 + 1 }')" ;;
	kubernetes*) kubernetes_flags "$(version_of "$(source_of "$1")" k8s.io/kubernetes)" ;;
	coredns) ;;
	runc) printf -- '-extldflags -static' ;;
	flannel) printf -- '-X github.com/flannel-io/flannel/pkg/version.Version=%s' \
		"$(version_of "$1" github.com/flannel-io/flannel)" ;;
	esac
}

# No DWARF from the compiler either: a tenth less work, half the cache.
compiler_flags="all=-dwarf=false"

key_of() { # FOLDER
	{
		find "$here/$(source_of "$1")" -type f | LC_ALL=C sort | xargs cat
		linker_flags "$1"
		echo "$compiler_flags"
		"$go" version
	} | sha256sum | cut -c1-12
}

# Programs whose package is not named as the program.
rename_programs() { # MODULE FOLDER
	case $1 in
	etcd*) mv "$2/server" "$2/etcd" ;;
	flannel)
		mv "$2/flannel" "$2/flanneld"
		mv "$2/install_conf" "$2/install-conf"
		;;
	flannel-cni) mv "$2/flannel" "$2/flannel-cni" ;;
	esac
}

# flannel's own main without two back ends that no test uses: udp needs cgo on amd64, tencent-vpc a module
# that proxies may lack.
write_main() {
	"$go" mod download github.com/flannel-io/flannel
	source=$("$go" list -mod=readonly -m -f '{{.Dir}}' github.com/flannel-io/flannel)
	sed -e '/_ ".*backend\/udp"/d' -e '/_ ".*backend\/tencentvpc"/d' "$source/main.go" >main.go
}

packages_of() { # FOLDER
	case $1 in
	coredns | tinkerbell) echo . ;;
	flannel) echo . github.com/flannel-io/flannel/cmd/install_conf ;;
	kubernetes-patch) printf "k8s.io/kubernetes/cmd/%s\n" kube-apiserver kubelet kubeadm ;;
	kubernetes-arm64) echo k8s.io/kubernetes/cmd/kubelet ;;
	*) echo tool ;;
	esac
}

add_e2e_test() { # FOLDER
	nice -n "${NICE:-19}" "$go" test -c -vet=off -p "${JOBS:-2}" -mod=readonly -trimpath -buildvcs=false \
		-gcflags="$compiler_flags" -ldflags="$(linker_flags "$1")" -o "$top/$1.tmp/e2e.test" k8s.io/kubernetes/test/e2e || return
	cd "$("$go" list -mod=readonly -m -f '{{.Dir}}' k8s.io/kubernetes)/test/images" || return
	for file in agnhost/porter/localhost.* nautilus/html/* kitten/html/*; do
		install -m 644 "$file" "$top/$1.tmp/${file%%/*}-${file##*/}" || return
	done
}

# One `go build` a module: its programs share their packages.
build_module() { # FOLDER
	part=$top/$1-$(key_of "$1")
	[ ! -d "$part" ] || return 0
	rm -rf "$top/$1.tmp" "$top/$1.work"
	mkdir -p "$top/$1.tmp"
	cp -r "$here/$(source_of "$1")" "$top/$1.work"
	echo "kube/build.sh: building $1 with $("$go" version | cut -d ' ' -f 3)" >&2
	(
		cd "$top/$1.work"
		[ "$1" != flannel ] || write_main
		[ "$1" != kubernetes-arm64 ] || export GOARCH=arm64
		cgo=0 flags=$GOFLAGS
		[ "$1" != runc ] || cgo=1 flags="$flags -tags=seccomp,netgo,osusergo"
		# shellcheck disable=SC2046 # packages are words
		CGO_ENABLED=$cgo GOFLAGS=$flags nice -n "${NICE:-19}" "$go" build -p "${JOBS:-2}" -mod=readonly -trimpath \
			-buildvcs=false -gcflags="$compiler_flags" \
			-ldflags="$(linker_flags "$1")" -o "$top/$1.tmp/" $(packages_of "$1") || exit
		[ "$1" != kubernetes-e2e ] || add_e2e_test "$1"
	) || die "$1 does not build: see above"
	rename_programs "$1" "$top/$1.tmp"
	rm -rf "$top/$1.work"
	mv "$top/$1.tmp" "$part"
}

# Sets $names, the parts, and $out, the folder of the whole.
name_set() {
	names=
	for module in $modules; do
		names="$names $module-$(key_of "$module")"
	done
	out=$top/set-$(echo "$names" | sha256sum | cut -c1-12)
}

# What no set has used for a month goes.
mark_used() {
	for name in $names; do touch "$top/$name"; done
	touch "$out"
	echo "$out/bin"
}

# The set is a folder of hard links, so that one --bin-dir is enough for everybody.
publish() {
	if [ ! -d "$out" ]; then
		rm -rf "$out.tmp"
		mkdir -p "$out.tmp/bin"
		for name in $names; do
			ln "$top/$name"/* "$out.tmp/bin/"
		done
		mv "$out.tmp" "$out"
	fi
	ln -sfn "${out##*/}" "$top/$link.tmp"
	mv -T "$top/$link.tmp" "$top/$link"
	mark_used
	find "$top" -mindepth 1 -maxdepth 1 -type d -mtime +30 -exec rm -rf {} +
}

mkdir -p "$top"
export CGO_ENABLED=0 GOFLAGS=-modcacherw GOWORK=off
# The compiler spends less time collecting garbage, within a soft memory limit for each process.
export GOGC="${GOGC:-800}" GOMEMLIMIT="${GOMEMLIMIT:-2GiB}"
export GOMODCACHE="$cache/go/mod" GOCACHE="$cache/go/build"
exec 8>"$top/lock.go" 9>"$top/lock"
flock 8
go=$("$here/toolchain.sh")
flock -u 8
name_set
# A set that is there needs no lock: another may be building, which takes long.
if [ -d "$out" ] && [ "$(readlink "$top/$link")" = "${out##*/}" ]; then
	mark_used
	exit 0
fi
flock 9
for module in $modules; do
	build_module "$module"
done
publish
