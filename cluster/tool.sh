#!/usr/bin/env bash
# Usage: tool.sh helm|registry|kube-score|kstatus|kube-router|cert-manager|traefik|weed|mysqld|tofu|terraform-provider-openstack|rabbitmq-server|kube-apiserver
# Prints the path of a cached tool. Installs a missing tool from conda-forge, or builds it from its pinned module in go/.
. "$(dirname "$0")/env.sh"
name=${1:?usage: tool.sh NAME}

declare -A conda_packages=([helm]=kubernetes-helm=4.2.0 [traefik]=traefik=3.7.1 [weed]=seaweedfs=4.18 [mysqld]=mysql-server=8.4.2
  [rabbitmq-server]=rabbitmq-server=4.2.5 [tofu]=opentofu=1.11.5
  [kube-apiserver]=kubernetes-server=1.31.4)   # the oldest supported version
if [ -v "conda_packages[$name]" ]; then
  prefix=$oso_home/${conda_packages[$name]/=//}
  if [ ! -x "$prefix/bin/$name" ]; then
    command -v micromamba >/dev/null || die "$name comes from conda-forge: install micromamba and add it to PATH"
    micromamba create -q -y -p "$prefix" -c conda-forge "${conda_packages[$name]}" >&2
  fi
  echo "$prefix/bin/$name"; exit
fi

module=$here/go/$name
package=tool; [ ! -f "$module/main.go" ] || package=.   # build the local main.go if there is one, or else the tool directive in go.mod
cache_dir=$oso_home/$name/$(cat "$module"/*.* | sha256sum | cut -c 1-16)

mkdir -p "$cache_dir"
exec 9>"$cache_dir/lock"
flock 9
if [ ! -x "$cache_dir/$name" ]; then
  for go in "$oso_home"/go-*/bin; do [ ! -d "$go" ] || PATH=$go:$PATH; done   # prefer the toolchain that build.sh downloads if the system Go is too old
  command -v go >/dev/null || "$here/deps.sh" go >&2
  (cd "$module" && go_build -gcflags "$unoptimized_client" -ldflags '-s -w' -o "$cache_dir/$name.new" "$package") >&2 || die "could not build $name"
  mv "$cache_dir/$name.new" "$cache_dir/$name"
fi
echo "$cache_dir/$name"
