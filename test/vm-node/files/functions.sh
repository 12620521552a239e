# shellcheck shell=bash
# The functions that the tests call on the VM node.
set -euo pipefail
manifests=/etc/kubernetes/manifests
instances=/var/lib/nova/instances

wait_until() {
  local deadline=$((SECONDS + 180))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "timed out waiting for: $*" >&2; return 1; }
    sleep 1
  done
}

# --- Pods ---

# Each Pod gets a new UID, like the Pod of a DaemonSet.
create_pod() {
  local uid
  uid=$(</proc/sys/kernel/random/uuid)
  echo "$uid" >"/srv/$1.uid"
  sed "s/\"metadata\":{/&\"uid\":\"$uid\",/" "/srv/pods/$1.json" >/srv/pod.json
  mv /srv/pod.json "$manifests/$1.json"
}
has_no_cgroup() { ! compgen -G "/sys/fs/cgroup/kubepods.slice/*/*-pod${1//-/_}.slice"; }
delete_pod() {
  [ -f "$manifests/$1.json" ] || return 0
  rm "$manifests/$1.json"
  wait_until has_no_cgroup "$(<"/srv/$1.uid")"
}
has_no_libvirt_container() { ! ctr -n k8s.io containers list | grep nova-libvirt; }
list_pods() { { printf 'GET /pods HTTP/1.0\r\n\r\n' >&3; tail -n 1 <&3; } 3<>/dev/tcp/127.0.0.1/10255; }

# Makes an image available to `chroot /mnt`.
mount_image() {
  ! mountpoint -q /mnt || return 0
  ctr -n k8s.io images mount "$(ctr -n k8s.io images list -q "name~=$1")" /mnt
  for path in /dev /proc /run /srv /tmp; do mount --bind $path /mnt$path; done
}

# --- Network ---

# Runs a program of the OVN image outside any Pod.
ovn() { chroot /mnt "$@"; }

# Starts the OVN databases and ovn-northd, with the address and the certificates that ovn-controller expects.
start_ovn_central() {
  mount_image ovn-northd
  mkdir -p /run/ovn
  ip address replace "$(</srv/southbound-address)/32" dev lo
  for db in nb sb; do [ -f /srv/$db.db ] || ovn ovsdb-tool create /srv/$db.db /usr/share/ovn/ovn-$db.ovsschema; done
  systemd-run -G -u ovn-central chroot /mnt sh -c '
    ovsdb-server /srv/nb.db --remote=punix:/run/ovn/ovnnb_db.sock &
    ovsdb-server /srv/sb.db --remote=punix:/run/ovn/ovnsb_db.sock --remote=pssl:6642 \
      -p /srv/secrets/transport/tls.key -c /srv/secrets/transport/tls.crt -C /srv/secrets/chassis/ca.crt &
    ovn-northd'
  wait_until ovn ovn-nbctl --wait=sb sync
}

# Creates a logical switch with the ports p1 to p3, where port N has the address 198.51.100.N. p3 is on another chassis.
# The ACL needs connection tracking, the load balancer an OpenFlow group, and the QoS rule a meter.
create_logical_network() {
  ovn ovn-nbctl ls-add net -- set Logical_Switch net other_config:requested-tnl-key=1 \
    -- acl-add net to-lport 1001 'ip4.src == 198.51.100.1' allow-related -- acl-add net to-lport 1000 ip4 drop \
    -- lb-add echo 198.51.100.9:7 198.51.100.2:7 -- ls-lb-add net echo -- qos-add net from-lport 1000 ip4 rate=10000 burst=1000
  for n in 1 2 3; do
    ovn ovn-nbctl --wait=sb lsp-add net p$n -- lsp-set-addresses p$n "02:00:00:00:00:0$n 198.51.100.$n" \
      -- lsp-set-options p$n requested-tnl-key=$n
  done
  ovn ovn-sbctl chassis-add remote geneve 192.0.2.3 -- lsp-bind p3 remote
  add_neutron_features
}

# Adds the other kinds of flows that a Neutron network has, all of which must be restorable.
add_neutron_features() {
  ovn ovn-nbctl --wait=sb lr-add router -- ls-add public -- set Logical_Switch net other_config:mcast_{snoop=true,querier=false} \
    -- lsp-set-port-security p2 '02:00:00:00:00:02 198.51.100.2 2001:db8::2' -- --log acl-add net to-lport 1002 udp reject \
    -- --id=@dhcp create DHCP_Options cidr=198.51.100.0/24 options:{server_id,router}=198.51.100.254 options:lease_time=60 \
    options:server_mac='"02:00:00:00:01:01"' -- set Logical_Switch_Port p2 dhcpv4_options=@dhcp \
    -- lsp-add public uplink -- set Logical_Switch_Port uplink type=localnet addresses=unknown options:network_name=public \
    -- lrp-add router to-net 02:00:00:00:01:01 198.51.100.254/24 2001:db8::fe/64 \
    -- lrp-add router to-public 02:00:00:00:01:02 203.0.113.1/24 -- lrp-set-options to-public gateway_mtu=1400 \
    -- lrp-set-gateway-chassis to-public vm1 2 -- lrp-set-gateway-chassis to-public remote 1 \
    -- lr-nat-add router snat 203.0.113.1 198.51.100.0/24 -- lr-nat-add router dnat_and_snat 203.0.113.2 198.51.100.2
  for switch in net public; do
    ovn ovn-nbctl lsp-add $switch $switch-router \
      -- set Logical_Switch_Port $switch-router type=router addresses=router options:router-port=to-$switch
  done
}

# Creates a network namespace with an echo server for each port. A Geneve device stands in for the other chassis.
plug_ports() {
  for n in 1 2 3; do
    ip netns add p$n
    ip link add p$n up type veth peer eth0 address 02:00:00:00:00:0$n netns p$n
    ip -n p$n link set eth0 up
    systemd-run ip netns exec p$n systemd-socket-activate --inetd --accept --listen 0.0.0.0:7 cat
  done
  for n in 1 2; do
    ip -n p$n address add 198.51.100.$n/24 dev eth0
    ovn ovs-vsctl --may-exist add-port br-int p$n -- set Interface p$n external_ids:iface-id=p$n
  done
  ip address add 192.0.2.1/24 dev p3
  # The Geneve option holds the keys of the ingress and egress ports.
  ip -n p3 -batch - <<COMMANDS
address add 192.0.2.3/24 dev eth0
route add default via 192.0.2.1
link add tunnel up address 02:00:00:00:00:03 type geneve external
address add 198.51.100.3/32 dev tunnel
route add 198.51.100.1 encap ip id 1 dst 10.0.2.15 geneve_opts 0x102:0x80:00030001 dev tunnel
neighbor add 198.51.100.1 lladdr 02:00:00:00:00:01 dev tunnel
COMMANDS
}

can_connect() { ip netns exec p1 timeout 2 bash -c ': </dev/tcp/198.51.100.2/7 && : </dev/tcp/198.51.100.3/7'; }
can_ping() { ip netns exec p1 ping -c 1 -w 2 198.51.100.2; }
# The action dec_ttl has two spellings.
dump_tables() {
  for table in tlv-map meters groups flows; do ovn ovs-ofctl -O OpenFlow15 --no-stats dump-$table br-int; done | sed 's/dec_ttl()/dec_ttl/' | sort
}
has_flow_wait_expired() { grep -rq 'br-int has no flows' /var/log/pods/*"$(</srv/ovn-ovs.uid)"; }

# Waits until ovn-controller has installed the current flows.
sync_flows() { ovn ovn-nbctl --timeout=120 --wait=hv set ACL "$(ovn ovn-nbctl --bare --columns=_uuid find ACL priority=1001)" name="$RANDOM"; }

# Kills ovs-vswitchd, and waits until the kubelet has started a new one.
crash_vswitchd() {
  local pid
  pid=$(pgrep -x ovs-vswitchd)
  kill -KILL "$pid"
  wait_until test ! -d "/proc/$pid"
  wait_until ovn ovs-ofctl show br-int
}

# Opens TCP connections from p1 to p2 and p3. stop_traffic prints the longest pause of each in milliseconds.
start_traffic() {
  rm -rf /run/traffic; mkdir /run/traffic
  for n in 2 3; do
    ip netns exec p1 nice -n -20 bash /srv/measure-pause.sh 198.51.100.$n /run/traffic/$n.running >/run/traffic/$n 2>&1 </dev/null &
    wait_until test -e /run/traffic/$n.running
  done
}
stop_traffic() {
  rm /run/traffic/*.running
  for n in 2 3; do wait_until test -s /run/traffic/$n; cat /run/traffic/$n; done
}

# --- libvirt ---

# pid_of libvirtd|virtlogd|qemu/DOMAIN
pid_of() { echo "$(<"/run/libvirt/$1.pid")"; }
in_libvirt() { nsenter --mount --target "$(pid_of libvirtd)" "$@"; }
virsh() { in_libvirt virsh --quiet "$@"; }

# define_domain NAME [SED_SCRIPT]
# The guest is a boot sector that writes a dot to the serial port on each timer interrupt:
# sti; 1: hlt; mov $0x3f8, %dx; mov $'.', %al; out %al, %dx; jmp 1b
define_domain() {
  printf '\xfb\xf4\xba\xf8\x03\xb0.\xee\xeb\xf7%500s\x55\xaa' '' >"$instances/$1.img"
  truncate -s 1M "$instances/$1.img"
  sed "${2:-}; s/NAME/$1/g" /srv/domain.xml | virsh define /dev/stdin
}
has_console_grown() { [ "$(stat -c %s "$instances/$1.log")" -gt "$2" ]; }
wait_for_console_output() { wait_until has_console_grown "$1" "$(stat -c %s "$instances/$1.log")"; }

# Starts the domain `linux`, which runs guest-init.sh, and waits until it has written its file to its page cache.
start_linux_guest() {
  local image
  image=/proc/$(pid_of libvirtd)/root/usr/share/guest
  cp "$image"/{vmlinuz,initrd} $instances
  install /srv/guest-init.sh $instances/init
  in_libvirt sh -c "cd $instances; echo init | busybox cpio -o -H newc | gzip >>initrd"
  virsh undefine linux 2>/dev/null || true
  rm -f $instances/linux.{img,log}
  local boot="<kernel>$instances/vmlinuz</kernel><initrd>$instances/initrd</initrd>"
  boot+='<cmdline>console=ttyS0 quiet no_timer_check mitigations=off cryptomgr.notests</cmdline>'
  define_domain linux "s|<boot dev=.hd./>|$boot|; s|>128<|>256<|"
  virsh start linux
  wait_until grep 'GUEST has unwritten data' $instances/linux.log
}
has_guest_written_file() { grep -qa '^19999$' $instances/linux.img; }
read_guest_file() {
  mkdir -p /run/guest-disk
  mount -o loop,ro $instances/linux.img /run/guest-disk
  cat /run/guest-disk/file
  umount /run/guest-disk
}

# Installs a console certificate of a new CA, as the nova-compute container does.
rotate_console_ca() {
  in_libvirt sh -ec 'cd /run/libvirt/vnc-pki
    issue() { openssl req -x509 -newkey ed25519 -nodes "$@" 2>/dev/null; }
    issue -subj /CN=ca -keyout /tmp/ca-key.pem -out ca-cert.pem
    issue -subj /CN=console -keyout server-key.pem -out server-cert.pem -CA ca-cert.pem -CAkey /tmp/ca-key.pem \
      -addext basicConstraints=critical,CA:FALSE
    chown nova *.pem'
}
can_open_console() { in_libvirt python3 - 5900 </srv/connect_console.py; }

# define_secret UUID PASSPHRASE: stores the passphrase of a volume, as Nova does.
define_secret() {
  echo "<secret><uuid>$1</uuid><usage type='volume'><volume>$1</volume></usage></secret>" >/run/libvirt/secret.xml
  virsh secret-define /run/libvirt/secret.xml
  printf %s "$2" | virsh secret-set-value "$1" --file /dev/stdin --plain
}

# shellcheck source=/dev/null
. /srv/nfs.sh
