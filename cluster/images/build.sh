#!/usr/bin/env bash
# Usage: images/build.sh [--pause|--guest|--servers] [RELEASE]...
# Builds the pause image and the Kolla-compatible test images for the given OpenStack releases (default 2026.1), and stores
# them as archives in the cache. Skips archives whose inputs are unchanged.
#   --pause    builds only the pause image
#   --guest    also builds the images that include libvirt
#   --servers  builds only the images of the server upgrade tests: rabbitmq of every release, and OVN 25.03 and 26.03
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
require_root
images=$here/images distro=ubuntu-noble prefix=quay.io/openstack.kolla mode=
# The RabbitMQ version of Kolla's images. The root file system has 4.0, and server.sh builds the others.
declare -A rabbitmq_versions=([2025.1]=4.0 [2025.2]=4.1 [2026.1]=4.2 [2026.2]=4.3)
case ${1:-} in --*) mode=$1; shift;; esac
[ $# -gt 0 ] || set -- 2026.1
for release; do [ -f "$images/releases/$release.txt" ] || die "unknown release '$release'. Available releases: $(cd "$images/releases" && basename -s .txt -- *.txt | paste -sd' ')"; done
"$here/deps.sh" images
mkdir -p "$image_home"
exec 8>"$image_home/.lock"; flock 8
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
hash_files() { cat "$@" | sha256sum | cut -c1-16; }
read_list() { sed 's/#.*//; /^ *$/d' "$1"; }

pause=$image_home/pause-$(hash_files "$0" "$images/mkimage.py" "$images/pause.c").tar
if [ ! -f "$pause" ]; then
  gcc -Os -static -s -o "$work/pause" "$images/pause.c"
  tar -C "$work" --owner=0 --group=0 --mtime=@0 -cf "$work/layer.tar" pause
  jq -n --arg layer "$work/layer.tar" '[{names: ["openstack-operator.dev/pause:1"], layers: [$layer], config: {User: "65535:65535", Entrypoint: ["/pause"]}}]' | "$images/mkimage.py" "$pause"
  find "$image_home" -name 'pause-*.tar' ! -path "$pause" -delete
  log_step "built $pause"
fi

[ "$mode" != --pause ] || exit 0

# build_layer DESCRIPTION OUT COMMAND...: runs a command that writes OUT.new.tar. Retries only after network errors.
build_layer() {
  local description=$1 out=$2 attempt log; shift 2
  log=$image_home/$(basename "$out" .tar | sed 's/-[0-9a-f]*$//').log
  log_step "building $description (this takes several minutes); log: $log"
  for attempt in 1 2 3; do
    if "$@" "$out.new.tar" >"$log" 2>&1; then break; fi
    rm -f "$out.new.tar"
    print_log_tail "$log" 15
    if [ "$attempt" = 3 ] || ! grep -qiE 'failed to (fetch|download)|temporary failure|timed out|could not connect|hash sum mismatch|error sending request' "$log"; then
      echo "error: could not build $description" >&2; return 1
    fi
  done
  mv "$out.new.tar" "$out"
  log_step "built $out ($(du -m "$out" | cut -f1) MiB)"
}
# prune_archives KIND FILE: deletes all archives of this kind except FILE.
prune_archives() { find "$image_home" -regextype posix-extended -regex ".*/$1-[0-9a-f]{16}\\.tar" ! -path "$2" -delete; }

rootfs=$image_home/rootfs-$(hash_files "$images"/{packages,users,rootfs.sh} "$images"/kolla/*).tar
[ -f "$rootfs" ] || build_layer "the root file system from Debian's packages" "$rootfs" "$images/rootfs.sh" make
prune_archives rootfs "$rootfs"

# build_server SERVER: sets `server` to the layers that provide a server such as rabbitmq-4.2.
build_server() {
  server=("$rootfs")
  case $1 in rabbitmq-4.0 | ovn-25.03) return;; esac
  server+=("$image_home/$1-$(hash_files "$images"/{server.sh,chroot.sh} <(basename "$rootfs")).tar")
  [ -f "${server[1]}" ] || build_layer "$1" "${server[1]}" "$images/server.sh" "$rootfs" "$1" || return 1
  prune_archives "$1" "${server[1]}"
}

# add_images TAG LAYER...: adds the images on stdin, in the format of `names`, to the next archive.
add_images() {
  local tag=$1 line; shift
  while read -r line; do echo "$tag $line ${*##*/}"; done >>"$work/images"
}
# describe_images: prints the JSON input for mkimage.py.
describe_images() {
  jq -Rn --arg prefix "$prefix" --arg home "$image_home" --arg work "$work" '[inputs | split(" ") | . as [$tag, $name, $user, $entrypoint, $packages]
    | {names: ["\($prefix)/\($name):\($tag)"], layers: ["\($home)/\(.[5:][])", "\($work)/\($packages).tar"],
      config: {User: ($user | ltrimstr("root")), Cmd: ["kolla_start"],
        Entrypoint: (["dumb-init"] + if $entrypoint == "single" then ["--single-child"] else [] end + ["--"]),
        Env: ["PATH=/var/lib/kolla/venv/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "KOLLA_BASE_DISTRO=ubuntu", "KOLLA_BASE_ARCH=\($ENV.HOSTTYPE // "x86_64")"]}}]' "$work/images"
}
# build_archive KIND LAYER...: builds the archive of the added images if it is missing, and deletes older versions.
# The layers are those that contain Python packages.
build_archive() {
  local kind=$1 file; shift
  file=$image_home/$kind-$(hash_files "$0" "$images"/{mkimage.py,hide_packages.py,python-packages.ini} "$work/images").tar
  if [ ! -f "$file" ]; then
    "$images/hide_packages.py" "$work" "$@"
    describe_images | "$images/mkimage.py" "$file"
    prune_archives "$kind" "$file"
    log_step "built $file: $(cut -d' ' -f2 "$work/images" | paste -sd' ')"
  fi
  rm "$work/images"
}

if [ "$mode" = --servers ]; then
  for release in "${!rabbitmq_versions[@]}"; do
    build_server "rabbitmq-${rabbitmq_versions[$release]}"
    grep '^rabbitmq ' "$images/names" | add_images "$release-$distro" "${server[@]}"
  done
  for version in 25.03 26.03; do
    build_server "ovn-$version"
    grep -E '^(ovn|openvswitch)-' "$images/names" | add_images "$version" "${server[@]}"
  done
  build_archive servers "$rootfs"
  exit
fi

for release; do
  layer=$image_home/openstack-$release-$(hash_files "$images"/{openstack.sh,chroot.sh,"releases/$release.txt"} <(basename "$rootfs")).tar
  [ -f "$layer" ] || build_layer "OpenStack $release from PyPI" "$layer" "$images/openstack.sh" "$rootfs" "$release"
  prune_archives "openstack-$release" "$layer"
  read_list "$images/names" | grep -v '^rabbitmq ' | add_images "$release-$distro" "$rootfs" "$layer"
  if build_server "rabbitmq-${rabbitmq_versions[$release]}"; then
    grep '^rabbitmq ' "$images/names" | add_images "$release-$distro" "${server[@]}"
  else
    # A change in Debian unstable must fail only the tests that run its packages. The gate does not run them.
    [ "${rabbitmq_versions[$release]}" = 4.3 ] || exit 1
    echo "warning: omitting the image rabbitmq:$release-$distro. Update its source in $images/server.sh." >&2
  fi
  build_archive "kolla-$release" "$rootfs" "$layer"
done

[ "$mode" = --guest ] || exit 0

libvirt=$image_home/libvirt-$(hash_files "$images"/{guest.sh,chroot.sh,guest-init} "$images"/*.guest <(basename "$rootfs")).tar
[ -f "$libvirt" ] || build_layer "the layer with libvirt" "$libvirt" "$images/guest.sh" "$rootfs"
prune_archives libvirt "$libvirt"
for release; do
  layer=$(find "$image_home" -name "openstack-$release-*.tar")
  read_list "$images/names.guest" | add_images "$release-$distro" "$rootfs" "$layer" "$libvirt"
  build_archive "guest-$release" "$rootfs" "$layer" "$libvirt"
done
