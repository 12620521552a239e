#!/usr/bin/env bash
# Usage: build.sh [cluster|node]...
# Finds or builds the Kubernetes control plane binaries (cluster) or node binaries (node), and stores them in the cache.
# Uses the binaries in $KUBEBUILDER_ASSETS or PATH if they belong to one usable Kubernetes version. Builds the others from
# the pinned modules in go/. A stamp file records the hash of each binary's inputs, so unchanged binaries are skipped.
original_path=$PATH
. "$(dirname "$0")/env.sh"
control_plane="etcd kube-apiserver kube-controller-manager kube-scheduler kubectl kwok"
node="kubelet kube-proxy coredns"
version=$(awk '$1 == "require" {sub(/^require /, "")} $1 == "k8s.io/kubernetes" {print $2; exit}' "$here/go/kubernetes/go.mod")
minor=${version#v1.}; minor=${minor%%.*}
oldest_minor=34   # fault injection needs MutatingAdmissionPolicy, which is beta since Kubernetes 1.34
go_version=1.27.5

# Sets the module directory, package and linker flags for a binary.
set_build_options() {
  local p=k8s.io/component-base/version
  module=$here/go/kubernetes flags="-s -w" gcflags=
  case $1 in
    etcd) package=go.etcd.io/etcd/server/v3;;
    kwok) module=$here/go/kwok package=sigs.k8s.io/kwok/cmd/kwok gcflags=$unoptimized_client;;
    coredns) module=$here/go/coredns package=. gcflags=$unoptimized_client;;
    *) package=k8s.io/kubernetes/cmd/$1
      flags="-s -w -X $p.gitVersion=$version -X $p.gitMajor=1 -X $p.gitMinor=$minor -X $p.gitTreeState=clean -X $p.gitCommit=unknown -X $p.buildDate=1970-01-01T00:00:00Z";;
  esac
}

# list_installed NAME: prints "MINOR_VERSION PATH" for each installed copy of a binary.
list_installed() {
  local dir out
  while read -r -d: dir; do
    if [ ! -x "$dir/$1" ] || [ "$dir" -ef "$bin" ]; then continue; fi
    out=$("$dir/$1" --version 2>/dev/null || "$dir/$1" version --client 2>/dev/null) || continue
    if [[ $out =~ [0-9]+\.([0-9]+)\.[0-9]+ ]]; then echo "${BASH_REMATCH[1]} $dir/$1"; fi
  done <<<"${KUBEBUILDER_ASSETS:+$KUBEBUILDER_ASSETS:}$original_path:"
}

# find_installed NAME MINOR: prints the path of an installed binary that suits Kubernetes 1.MINOR, or fails.
find_installed() {
  local found path
  while read -r found path; do
    case $1 in
      kwok | coredns) continue;;
      etcd) [ "$found" -ge 6 ] || continue;;
      kubectl) [ "$found" -ge "$2" ] || continue;;
      *) [ "$found" -eq "$2" ] || continue;;
    esac
    echo "$path"; return 0
  done < <(list_installed "$1")
  return 1
}

# Prints the minor version of the first complete and usable control plane that is installed, or else the pinned version.
select_minor() {
  local found
  while read -r found _; do
    [ "$found" -ge "$oldest_minor" ] || continue
    if { find_installed kube-controller-manager "$found" && find_installed kube-scheduler "$found"; } >/dev/null; then
      echo "$found"; return
    fi
  done < <(list_installed kube-apiserver)
  echo "$minor"
}

# Ensures that Go 1.27 or later is available. The toolchain is a Go module, so an older Go can download it.
ensure_go() {
  local installed dir
  command -v go >/dev/null || "$here/deps.sh" go
  installed=$(go env GOVERSION); installed=${installed#go}
  [ "$(printf '%s\n' "$installed" 1.27 | sort -V | head -1)" = 1.27 ] && return
  echo "go $installed is too old: fetching $go_version"
  dir=$(cd / && GOTOOLCHAIN=local GOFLAGS='' go mod download -json "golang.org/toolchain@v0.0.1-go$go_version.linux-$(go env GOARCH)" \
    | sed -n 's/.*"Dir": "\(.*\)".*/\1/p') || die "could not fetch go $go_version"
  mkdir -p "$oso_home/go-$go_version"; cp -R --no-preserve=mode "$dir/." "$oso_home/go-$go_version/"
  chmod +x "$oso_home/go-$go_version"/bin/* "$oso_home/go-$go_version"/pkg/tool/*/*
  export PATH=$oso_home/go-$go_version/bin:$PATH GOROOT=$oso_home/go-$go_version
}

build() {
  local start=$EPOCHREALTIME attempt
  ensure_go
  for attempt in 1 2 3; do   # download the modules separately, so that only downloads are retried
    (cd "$module" && go list -deps "$package" >/dev/null) && break
    [ "$attempt" -lt 3 ] || die "could not fetch the modules of $1"
    sleep $((attempt * 5))
  done
  (cd "$module" && go_build -gcflags "$gcflags" -ldflags "$flags" -o "$bin/.$1.new" "$package") || die "could not build $1"
  mv "$bin/.$1.new" "$bin/$1"
  awk -v n="$1" -v s="$start" -v e="$EPOCHREALTIME" -v b="$(stat -c %s "$bin/$1")" 'BEGIN{printf "built %-24s %6.1f s %6.1f MiB\n", n, e - s, b / 1048576}'
}

[ $# -gt 0 ] || set -- cluster
commands=
for target in "$@"; do
  case $target in cluster) commands+=" $control_plane";; node) commands+=" $node";; *) die "unknown target '$target'";; esac
done
mkdir -p "$bin"
exec 8>"$bin/.lock"; flock 8   # concurrent builds would only compete for the CPU
export CGO_ENABLED=0
selected_minor=$(select_minor)
for command in $commands; do
  set_build_options "$command"
  preinstalled=$(find_installed "$command" "$selected_minor") || preinstalled=
  if [ -n "$preinstalled" ]; then
    [ "$(readlink "$bin/$command" || true)" = "$preinstalled" ] || { ln -sfn "$preinstalled" "$bin/$command"; echo "using $preinstalled"; }
    rm -f "$bin/.$command.stamp"; continue
  fi
  # A node component must not be newer than the API server.
  if [[ $command =~ ^(kubelet|kube-proxy)$ ]] && [ "$selected_minor" -lt "$minor" ]; then
    die "the installed control plane has version 1.$selected_minor: also install $command 1.$selected_minor"
  fi
  stamp=$({ echo "$flags $gcflags $package"; cat "$module/go.mod" "$module/go.sum"; cat "$module"/*.go 2>/dev/null || true; } | sha256sum)
  [ -x "$bin/$command" ] && [ "$(cat "$bin/.$command.stamp" 2>/dev/null)" = "$stamp" ] && continue
  [ ! -L "$bin/$command" ] || rm "$bin/$command"
  build "$command"
  echo "$stamp" >"$bin/.$command.stamp"
done
