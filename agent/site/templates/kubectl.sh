#!/bin/sh
# Runs kubectl as the cluster's administrator. promenade serve overwrites this file.
site=$(dirname "$(readlink -f "$0")")
kubectl="$site/artifacts/@binary@"
export KUBECONFIG="$site/admin.conf"
if [ ! -r "$KUBECONFIG" ]; then
	echo "$0: cannot read $KUBECONFIG: use sudo, after the first control plane has booted" >&2
	exit 1
fi

# With resolveEndpoint only the nodes know the name of the API, so use a control plane that answers.
servers="@servers@"
server=
set -f
for server in $servers; do
	[ "$server" != "${servers##* }" ] || break
	! "$kubectl" --server="$server" --request-timeout=3s get --raw /readyz </dev/null >/dev/null 2>&1 || break
done
exec "$kubectl" ${server:+--server="$server"} "$@"
