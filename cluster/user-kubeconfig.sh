#!/usr/bin/env bash
# Usage: user-kubeconfig.sh [--name CLUSTER] [--server URL] USER [GROUP]...
# Issues a client certificate for the user and prints the path of its kubeconfig. Does not create RBAC bindings.
# Reuses an existing certificate if the groups are unchanged.
. "$(dirname "$0")/env.sh"
name=dev server=
while [[ ${1:-} == --* ]]; do
  case $1 in --name) name=$2;; --server) server=$2;; *) die "unknown option $1";; esac
  shift 2
done
[ $# -gt 0 ] || die "usage: user-kubeconfig.sh [--name CLUSTER] USER [GROUP]..."
user=$1; shift
[[ $user =~ ^[-a-zA-Z0-9:._@]+$ ]] || die "the user name must consist of letters, digits and the characters '-:._@': '$user'"
dir=$(cluster_dir "$name"); pki=$dir/pki file=${user//:/_} subject=
server=${server:-$(jq -er .server "$dir/cluster.json")} || die "cluster $name was never started"
for group in "$@"; do subject+="/O=$group"; done
subject+=/CN=$user
if [ "$(cat "$pki/$file.subject" 2>/dev/null)" != "$subject" ]; then
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$pki/$file.key" 2>/dev/null
  openssl req -new -key "$pki/$file.key" -subj "$subject" | openssl x509 -req -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -set_serial "0x$(openssl rand -hex 8)" \
    -days 3650 -extfile <(echo extendedKeyUsage=clientAuth) -out "$pki/$file.crt" 2>/dev/null
  echo "$subject" >"$pki/$file.subject"
fi
mkdir -p "$dir/kubeconfigs"
draft=$(mktemp "$dir/kubeconfigs/.$file.XXXXXX")   # nodes that join concurrently write the same kubeconfig
cat >"$draft" <<KUBECONFIG
apiVersion: v1
kind: Config
clusters: [{name: $name, cluster: {server: "$server", certificate-authority-data: $(base64 -w0 <"$pki/ca.crt")}}]
users: [{name: "$user", user: {client-certificate-data: $(base64 -w0 <"$pki/$file.crt"), client-key-data: $(base64 -w0 <"$pki/$file.key")}}]
contexts: [{name: $name, context: {cluster: $name, user: "$user"}}]
current-context: $name
KUBECONFIG
mv "$draft" "$dir/kubeconfigs/$file.kubeconfig"
echo "$dir/kubeconfigs/$file.kubeconfig"
