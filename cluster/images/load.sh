#!/usr/bin/env bash
# Usage: images/load.sh
# Imports the cached image archives into the node's containerd. Skips archives that are already imported, and does nothing
# if the node is not running.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
is_running "$node_daemons/run/containerd.pid" || { echo "the node is not running: the images will be loaded when it starts"; exit 0; }
images() { /usr/bin/ctr -a "$containerd_sock" -n k8s.io images "$@" >/dev/null; }
for archive in "$image_home"/{pause,servers,"$test_images",guest,operator}-*.tar; do
  [ -f "$archive" ] || continue
  [[ $test_images != dockerfiles || $archive != */@(servers|guest)-* ]] || continue
  marker=$node_home/containerd/.loaded-$(basename "$archive" .tar)
  [ ! -f "$marker" ] || continue
  images import "$archive" || die "could not import $archive"
  # All archives have the names in `names`. Since 2026.2, Kolla has keystone-api instead of keystone.
  if [[ ${archive##*/} =~ ^kolla-([0-9.]+)- && ${BASH_REMATCH[1]/./} -ge 20262 ]]; then
    image=quay.io/openstack.kolla/keystone:${BASH_REMATCH[1]}-ubuntu-noble
    images tag --force "$image" "${image/:/-api:}" || die "could not rename $image"
    images delete "$image"
  fi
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
