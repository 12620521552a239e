#!/usr/bin/env bash
# tool.sh helm|registry|kube-score|kstatus|traefik|kube-router|cert-manager  - builds the program from its pinned module in go/, and prints where it is.
. "$(dirname "$0")/env.sh"
name=${1:?which one?}
module=$here/go/$name
package=tool; [ ! -f "$module/main.go" ] || package=.   # what the module names as its tool, or is itself
home=$oso_home/$name/$(cat "$module"/*.* | sha256sum | cut -c 1-16)

mkdir -p "$home"
exec 9>"$home/lock"
flock 9
if [ ! -x "$home/$name" ]; then
  for go in "$oso_home"/go-*/bin; do [ ! -d "$go" ] || PATH=$go:$PATH; done   # that of build.sh, where the system's is too old
  command -v go >/dev/null || "$here/deps.sh" go >&2
  (cd "$module" && CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o "$home/$name.new" "$package") >&2 || die "could not build $name"
  mv "$home/$name.new" "$home/$name"
fi
echo "$home/$name"
