#!/usr/bin/env bash
# Usage: ceph.sh [--name NAME] [--address IP] [up|gateway|stop|wipe]
# Runs a Ceph cluster with one monitor, one manager, one MDS and one OSD from Debian's packages, for tests. The OSD is a sparse file.
#   up     creates or starts the cluster, and prints the path of its ceph.conf. Use it as `ceph --conf PATH`.
#   gateway  starts or restarts an Object Gateway (RGW) for the running cluster, and prints its URL. It reads the
#          section [client.rgw] from standard input. Set GATEWAY_CA to the CA file of Keystone, and GATEWAY_HOSTS to lines
#          that replace /etc/hosts for the gateway.
#   stop   stops the daemons and keeps the data
#   wipe   stops the daemons and deletes the data
# The cluster has the pools images, volumes, backups and vms, the file system cephfs, and the users glance, cinder,
# cinder-backup, manila and nova.
# It listens on the bridge address of the node by default, where all Pods and nodes can reach it.
. "$(dirname "$0")/env.sh"
name=ceph address=$node_ip action=up
while [ $# -gt 0 ]; do
  case $1 in
    --name) name=$2; shift;;
    --address) address=$2; shift;;
    up | gateway | stop | wipe) action=$1;;
    *) die "unknown argument '$1'";;
  esac
  shift
done
dir=$(cluster_dir "$name")
export CEPH_CONF=$dir/ceph.conf

if [ "$action" = gateway ]; then
  url=http://$address:7480 system_ca=/etc/ssl/certs/ca-certificates.crt
  mkdir -p "$dir/rgw"
  settings=$(cat)
  echo "${GATEWAY_HOSTS:-$(cat /etc/hosts)}" >"$dir/rgw/hosts"
  {
    "$here/deps.sh" radosgw
    stop_daemons 3 rgw
    # assimilate-conf does not replace the value of an option.
    for option in $(ceph config dump --format json | jq -r '.[] | select(.section == "client.rgw").name'); do
      ceph config rm client.rgw "$option"
    done
    ceph config assimilate-conf -i - <<<"$settings"
    ceph auth get-or-create client.rgw.a mon 'allow rw' osd 'allow rwx' -o "$dir/rgw/keyring"
    # shellcheck disable=SC2016 # The inner shell expands its arguments.
    spawn rgw unshare --mount sh -c 'mount --bind "$0" /etc/hosts && mount --bind "$1" "$2" && shift 2 && exec "$@"' \
      "$dir/rgw/hosts" "${GATEWAY_CA:-$system_ca}" "$system_ca" \
      env no_proxy='*' radosgw -d -n client.rgw.a --keyring "$dir/rgw/keyring" \
      --rgw-data "$dir/rgw" --rgw-frontends "beast endpoint=$address:7480" --rgw-thread-pool-size 16
    wait_for 240 "Object Gateway" rgw curl -fs --noproxy '*' "$url/swift/healthcheck"
  } >&2
  echo "$url"
  exit
fi

if [ "$action" != up ]; then
  stop_daemons 10 rgw mds osd mgr mon >&2
  [ "$action" = stop ] || rm -rf "$dir"
  exit
fi

create_cluster() {
  local fsid daemon
  fsid=$(cat /proc/sys/kernel/random/uuid)
  stop_daemons 10 mds osd mgr mon
  rm -rf "$dir"; mkdir -p "$dir"/{mon,mgr,mds,osd,run,log}
  # On trixie, the default of osd_class_dir is a relative path, with which no RBD image can be created.
  cat >"$CEPH_CONF" <<END
[global]
fsid = $fsid
mon_host = [v2:$address:3300,v1:$address:6789]
public_addr = $address
keyring = $dir/keyring
run_dir = $dir/run
crash_dir = $dir/run
admin_socket =
log_file =
mon_cluster_log_to_file = false
auth_allow_insecure_global_id_reclaim = false
mon_allow_pool_size_one = true
mon_allow_pool_delete = true
mon_warn_on_pool_no_redundancy = false
mon_data_avail_crit = 1
osd_pool_default_size = 1
osd_pool_default_pg_num = 8
osd_pool_default_pg_autoscale_mode = off
osd_crush_chooseleaf_type = 0
osd_class_dir = $(dirname /usr/lib/*/rados-classes/libcls_rbd.so)
osd_mclock_skip_benchmark = true
bluestore_block_create = true
bluestore_block_size = $((100 << 30))
[mon]
mon_data = $dir/mon
mgr_initial_modules = iostat
[mgr]
mgr_data = $dir/mgr
[mds]
mds_data = $dir/mds
# Without an admin socket, the MDS never answers the eviction of a client, and the manager waits for it forever.
admin_socket = $dir/run/mds.asok
[osd]
osd_data = $dir/osd
END
  ceph-authtool --create-keyring "$dir/keyring" --gen-key -n mon. --cap mon 'allow *'
  add_key() { ceph-authtool "$dir/keyring" --gen-key -n "$@"; }
  add_key client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
  add_key osd.0 --cap mon 'allow profile osd' --cap mgr 'allow profile osd' --cap osd 'allow *'
  add_key mgr.a --cap mon 'allow profile mgr' --cap osd 'allow *' --cap mds 'allow *'
  add_key mds.a --cap mon 'allow profile mds' --cap mgr 'allow profile mds' --cap osd 'allow *' --cap mds allow
  # These are the capabilities that docs/configure/ceph.md lists.
  add_user() { add_key "client.$1" --cap mon 'profile rbd' --cap mgr "profile rbd pool=$2" --cap osd "profile rbd pool=$2${3:-}"; }
  add_user glance images
  add_user cinder volumes ', profile rbd-read-only pool=images'
  add_user cinder-backup backups
  add_user nova vms ', profile rbd-read-only pool=images'
  add_key client.manila --cap mon 'allow r' --cap mgr 'allow rw'
  monmaptool --create --fsid "$fsid" --addv a "[v2:$address:3300,v1:$address:6789]" "$dir/monmap"
  ceph-mon -i a --mkfs --monmap "$dir/monmap" --keyring "$dir/keyring"
  # The monitor must not get a copy. It would accept the keys in that file even after 'ceph auth rm'.
  for daemon in mgr mds osd; do cp "$dir/keyring" "$dir/$daemon/"; done
}

create_osd() {
  local uuid
  uuid=$(cat /proc/sys/kernel/random/uuid)
  ceph osd new "$uuid"
  ceph-osd -i 0 --mkfs --osd-uuid "$uuid"
}

{
  "$here/deps.sh" ceph
  [ -f "$dir/created" ] && [ -d "$dir/mds" ] || create_cluster
  spawn mon ceph-mon -f -i a
  wait_for 120 "Ceph monitor" mon ceph --connect-timeout 20 mon stat
  [ -f "$dir/created" ] || create_osd
  spawn osd ceph-osd -f -i 0
  spawn mgr ceph-mgr -f -i a
  spawn mds ceph-mds -f -i a
  pools=(images volumes backups vms)
  [ -f "$dir/created" ] || {
    for pool in "${pools[@]}" cephfs-metadata cephfs-data; do ceph osd pool create "$pool"; done
    ceph fs new cephfs cephfs-metadata cephfs-data
  }
  for pool in "${pools[@]}"; do wait_for 240 "pool $pool" osd timeout 60 rbd pool init "$pool"; done
  # Cinder and Nova read the capacity from the manager's statistics. Debian's manager never reports HEALTH_OK.
  has_statistics() { ceph df --format json | jq -e '.pools | any(.name == "vms")'; }
  wait_for 240 "Ceph manager" mgr has_statistics
  has_active_mds() { ceph mds stat | grep up:active >/dev/null; }
  wait_for 240 "Ceph MDS" mds has_active_mds
  touch "$dir/created"
} >&2
echo "$CEPH_CONF"
