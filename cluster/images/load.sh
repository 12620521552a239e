#!/usr/bin/env bash
# Usage: images/load.sh
# Imports the cached image archives into the node's containerd. Skips archives that are already imported, and does nothing
# if the node is not running.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
is_running "$node_daemons/run/containerd.pid" || { echo "the node is not running: the images will be loaded when it starts"; exit 0; }
for archive in "$image_home"/{pause,servers,"$test_images",guest,operator}-*.tar; do
  [ -f "$archive" ] || continue
  [[ $test_images != dockerfiles || $archive != */@(servers|guest)-* ]] || continue
  marker=$node_home/containerd/.loaded-$(basename "$archive" .tar)
  [ ! -f "$marker" ] || continue
  /usr/bin/ctr -a "$containerd_sock" -n k8s.io images import "$archive" >/dev/null || die "could not import $archive"
  # The import moved the tags from earlier versions of this archive. Delete their markers so that they can be imported again.
  find "$node_home/containerd" -maxdepth 1 -name "$(basename "${marker%-*}")-*" -delete
  # The two sets of OpenStack images have the same tags.
  case ${archive##*/} in
    kolla-2026.1-*) rm -f "$node_home/containerd"/.loaded-dockerfiles-*;;
    dockerfiles-*) rm -f "$node_home/containerd"/.loaded-{kolla,guest}-2026.1-*;;
  esac
  touch "$marker"
  log_step "imported $(basename "$archive")"
done
