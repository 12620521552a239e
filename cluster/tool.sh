#!/usr/bin/env bash
# Usage: tool.sh helm|registry|kube-score|kstatus|traefik|kube-router|cert-manager
# Builds the tool from its pinned module in go/ and prints the path of the cached binary.
. "$(dirname "$0")/env.sh"
name=${1:?usage: tool.sh NAME}
module=$here/go/$name
package=tool; [ ! -f "$module/main.go" ] || package=.   # build the local main.go if there is one, or else the tool directive in go.mod
cache_dir=$oso_home/$name/$(cat "$module"/*.* | sha256sum | cut -c 1-16)

mkdir -p "$cache_dir"
exec 9>"$cache_dir/lock"
flock 9
if [ ! -x "$cache_dir/$name" ]; then
  for go in "$oso_home"/go-*/bin; do [ ! -d "$go" ] || PATH=$go:$PATH; done   # prefer the toolchain that build.sh downloads if the system Go is too old
  command -v go >/dev/null || "$here/deps.sh" go >&2
  (cd "$module" && CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o "$cache_dir/$name.new" "$package") >&2 || die "could not build $name"
  mv "$cache_dir/$name.new" "$cache_dir/$name"
fi
echo "$cache_dir/$name"
