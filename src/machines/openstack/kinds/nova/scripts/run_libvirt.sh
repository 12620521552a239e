#!/bin/bash
# Runs libvirtd so that instances survive the deletion of the Pod, and reloads its certificate and Ceph keys when
# they change.
#
# When a container stops, the runtime and the kubelet kill every process in its cgroups. libvirt moves QEMU out of only
# some cgroup hierarchies, so libvirtd itself runs outside the Pod's cgroups. virtlogd also outlives the Pod, because it
# holds the pipes to which QEMU writes the console logs. So does the daemon of guest_shutdown.py.
#
# $NODE_IP is the address to listen on. migration_server.py writes the certificates to $pki. libvirt.ts prepends
# $reload_consoles_source. $1 is the path of guest_shutdown.py.
set -euo pipefail
guest_shutdown=$1
run=/run/libvirt
pki=/run/nova-migration/current/libvirt

leave_pod_cgroups() {
  local hierarchy file
  while read -r hierarchy; do
    mkdir -p "$hierarchy/openstack-libvirt"
    # With cgroup v1, a new cpuset has no CPUs and accepts no processes.
    for file in cpuset.cpus cpuset.mems; do
      [ ! -f "$hierarchy/$file" ] || cat "$hierarchy/$file" >"$hierarchy/openstack-libvirt/$file"
    done
    echo "$BASHPID" >"$hierarchy/openstack-libvirt/cgroup.procs"
  done < <(awk '$3 ~ /^cgroup2?$/ && $2 ~ "^/sys/fs/cgroup(/[^/]+)?$" { print $2 }' /proc/mounts | sort -u |
    while read -r path; do [ ! -f "$path/cgroup.procs" ] || echo "$path"; done)
}

# Gives all instances together the CPU weight of all Pods together, which grows with the number of CPUs. libvirt would
# create its cgroup with the default weight. The file is cpu.weight with cgroup v2, and cpu.shares with cgroup v1.
set_cpu_weight() {
  local file machine
  for file in /sys/fs/cgroup/kubepods*/cpu.weight /sys/fs/cgroup/cpu/kubepods*/cpu.shares; do
    [ -f "$file" ] || continue
    machine=${file%/*/*}/machine
    mkdir -p "$machine"
    cat "$file" >"$machine/${file##*/}"
    return
  done
  echo "The node has no cgroup named kubepods, so the instances keep the default CPU weight"
}

# Gives this shell, and so each new instance, the neutral OOM score instead of the score of the Pod's priority class.
reset_oom_score() {
  echo 0 >"/proc/$BASHPID/oom_score_adj" || echo "Cannot reset the OOM score"
}

# is_running DAEMON: the PID file can be stale, so compare the process name.
is_running() { [ "$(cat "/proc/$(cat "$run/$1.pid" 2>/dev/null)/comm" 2>/dev/null)" = "$1" ]; }

# QEMU runs as nova, and only the group of /dev/kvm can open that device. The ID of the group differs between hosts.
grant_kvm_access() {
  [ -e /dev/kvm ] || return 0
  local gid
  gid=$(stat -c %g /dev/kvm)
  [ "$gid" != 0 ] || return 0
  getent group "$gid" >/dev/null || groupadd --gid "$gid" host-kvm
  usermod --append --groups "$gid" nova
}

# The kernel attaches a profile by the path of the program, also in a privileged container.
warn_about_apparmor() {
  grep -qsE '^(/usr/sbin/)?libvirtd \(enforce\)' /proc/1/root/sys/kernel/security/apparmor/profiles || return 0
  echo "WARNING: The host's AppArmor profile for libvirtd confines this Pod, so instances may fail to start. Unload and disable /etc/apparmor.d/usr.sbin.libvirtd on the node, and delete this Pod."
}

has_systemd() { [ -d /proc/1/root/run/systemd/system ]; }

# Replaces the daemon that shuts down the guests with the node. Exits during a shutdown, when libvirtd must stay down.
start_guest_shutdown() {
  local status=0
  (
    leave_pod_cgroups
    exec python3 -IS "$guest_shutdown"
  ) || status=$?
  case $status in
    0) ;;
    3) echo "The node is shutting down" && exit 1 ;;
    *) echo "WARNING: Cannot register with systemd, so a shutdown of the node may not shut down the guests" ;;
  esac
  next_registration=$((SECONDS + 60))
}

print_secret_xml() { echo "<secret private='yes'><uuid>$1</uuid><usage type='ceph'><name>$1</name></usage></secret>"; }

# Writes the Ceph keys to libvirt's own store. After a reboot, nova-compute starts the instances as soon as libvirtd responds.
store_ceph_keys() (
  umask 077
  install -d -m 700 /etc/libvirt/secrets
  for file in /etc/ceph-keys/*.key; do
    [ -s "$file" ] || continue
    uuid=$(basename "$file" .key)
    print_secret_xml "$uuid" >"/etc/libvirt/secrets/$uuid.xml"
    cat "$file" >"/etc/libvirt/secrets/$uuid.base64"
  done
)

# Defines one libvirt secret for each file /etc/ceph-keys/UUID.key. A secret is kept if its file disappears, because
# instances may still refer to it.
declare -A loaded_keys
load_ceph_keys() {
  local file uuid version
  for file in /etc/ceph-keys/*.key; do
    # The kubelet writes each version of a Secret to a new directory.
    version=$(readlink -e "$file") || continue
    [ -s "$file" ] || continue
    uuid=$(basename "$file" .key)
    [ "${loaded_keys[$uuid]:-}" != "$version" ] || continue
    print_secret_xml "$uuid" >/tmp/secret.xml
    if virsh secret-define /tmp/secret.xml && virsh secret-set-value "$uuid" --file "$file"; then
      loaded_keys[$uuid]=$version
    fi
  done
}

has_guests() { compgen -G "$run/qemu/*.xml" >/dev/null; }

stop() {
  # Without instances, virtlogd is not needed. The next Pod then starts the version from its own image.
  if ! has_guests && is_running virtlogd; then kill "$(cat "$run/virtlogd.pid")"; fi
  kill "$libvirtd"
  wait "$libvirtd" || true
  if ! has_guests && is_running guest-shutdown; then kill "$(cat "$run/guest-shutdown.pid")"; fi
  exit 0
}

until [ -d "$pki" ]; do
  echo "Waiting for the nova-ssh container to install the migration certificates"
  sleep 1
done
# libvirtd reloads certificates only from its default paths.
mkdir -p /etc/pki/CA /etc/pki/libvirt/private /var/log/libvirt/qemu "$run/vnc-pki"
ln -sf "$pki/ca-cert.pem" /etc/pki/CA/cacert.pem
for role in server client; do
  ln -sf "$pki/$role-cert.pem" "/etc/pki/libvirt/${role}cert.pem"
  ln -sf "$pki/$role-key.pem" "/etc/pki/libvirt/private/${role}key.pem"
done
echo "listen_addr = \"$NODE_IP\"" >>/etc/libvirt/libvirtd.conf
grant_kvm_access
store_ceph_keys
warn_about_apparmor
if has_systemd; then
  start_guest_shutdown
else
  echo "The node has no systemd, so a shutdown of the node does not shut down the guests"
fi

# If the previous container was killed, its libvirtd is still running.
while is_running libvirtd; do
  kill -KILL "$(cat "$run/libvirtd.pid")" || true
  sleep 0.2
done
set_cpu_weight

loaded=$(readlink -f "$pki")
(
  leave_pod_cgroups
  is_running virtlogd || /usr/sbin/virtlogd --daemon --pid-file "$run/virtlogd.pid" </dev/null >/dev/null 2>&1
  reset_oom_score
  exec /usr/sbin/libvirtd --listen --pid-file "$run/libvirtd.pid"
) &
libvirtd=$!
trap stop TERM
bash <(echo "${reload_consoles_source:?}") &

while kill -0 "$libvirtd" 2>/dev/null; do
  current=$(readlink -f "$pki")
  if [ "$current" != "$loaded" ] && virt-admin server-update-tls libvirtd; then loaded=$current; fi
  load_ceph_keys
  if has_systemd && [ "$SECONDS" -ge "$next_registration" ] && ! is_running guest-shutdown; then start_guest_shutdown; fi
  sleep 2 &
  wait $!
done
wait "$libvirtd"
