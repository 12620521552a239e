#!/usr/bin/env bash
# Usage: images/build.sh [--pause|--guest] [RELEASE]...
# Builds the pause image and the Kolla-compatible test images for the given OpenStack releases (default 2026.1), and stores
# them as archives in the cache. Skips archives whose inputs are unchanged.
#   --pause  builds only the pause image
#   --guest  also builds the images that include libvirt
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
require_root
images=$here/images distro=ubuntu-noble prefix=quay.io/openstack.kolla mode=
case ${1:-} in --*) mode=$1; shift;; esac
[ $# -gt 0 ] || set -- 2026.1
for release; do [ -f "$images/releases/$release.txt" ] || die "unknown release '$release'. Available releases: $(cd "$images/releases" && basename -s .txt -- *.txt | paste -sd' ')"; done
"$here/deps.sh" images
mkdir -p "$image_home"
exec 8>"$image_home/.lock"; flock 8
hash_files() { cat "$@" | sha256sum | cut -c1-16; }
read_list() { sed 's/#.*//; /^ *$/d' "$1"; }

pause=$image_home/pause-$(hash_files "$0" "$images/mkimage.py" "$images/pause.c").tar
if [ ! -f "$pause" ]; then
  work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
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
      die "could not build $description"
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
prune_archives kolla ''   # legacy archives without a release in the file name

# describe_images RELEASE NAMES LAYER...: prints the JSON input for mkimage.py.
describe_images() {
  local tag=$1-$distro names=$2; shift 2
  read_list "$names" | while read -r name user entrypoint; do
    jq -n --arg name "$prefix/$name:$tag" --arg user "${user#root}" --arg entrypoint "$entrypoint" \
      '{names: [$name], layers: $ARGS.positional, config: {User: $user, Cmd: ["kolla_start"],
        Entrypoint: (["dumb-init"] + if $entrypoint == "single" then ["--single-child"] else [] end + ["--"]),
        Env: ["PATH=/var/lib/kolla/venv/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "KOLLA_BASE_DISTRO=ubuntu", "KOLLA_BASE_ARCH=\($ENV.HOSTTYPE // "x86_64")"]}}' --args "$@"
  done | jq -s .
}
# build_archive KIND RELEASE KEY NAMES LAYER...: builds the archive if it is missing, and deletes older versions.
build_archive() {
  local kind=$1-$2 release=$2 file=$image_home/$1-$2-$3.tar names=$4; shift 4
  [ ! -f "$file" ] || return 0
  describe_images "$release" "$names" "$@" | "$images/mkimage.py" "$file"
  prune_archives "$kind" "$file"
  log_step "built $file: $(read_list "$names" | cut -d' ' -f1 | paste -sd' ')"
}

for release; do
  layer=$image_home/openstack-$release-$(hash_files "$images"/{openstack.sh,chroot.sh,"releases/$release.txt"} <(basename "$rootfs")).tar
  [ -f "$layer" ] || build_layer "OpenStack $release from PyPI" "$layer" "$images/openstack.sh" "$rootfs" "$release"
  prune_archives "openstack-$release" "$layer"
  build_archive kolla "$release" "$(hash_files "$0" "$images"/{mkimage.py,names} <(basename "$rootfs") <(basename "$layer"))" "$images/names" "$rootfs" "$layer"
done

[ "$mode" = --guest ] || exit 0

libvirt=$image_home/libvirt-$(hash_files "$images"/{guest.sh,chroot.sh,guest-init} "$images"/*.guest <(basename "$rootfs")).tar
[ -f "$libvirt" ] || build_layer "the layer with libvirt" "$libvirt" "$images/guest.sh" "$rootfs"
prune_archives libvirt "$libvirt"
for release; do
  layer=$(find "$image_home" -name "openstack-$release-*.tar")
  build_archive guest "$release" "$(hash_files "$images/names.guest" <(basename "$layer") <(basename "$libvirt"))" "$images/names.guest" "$rootfs" "$layer" "$libvirt"
done
