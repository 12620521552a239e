# shellcheck shell=bash
# A node with Open vSwitch and OVN, an instance, a Pod and an outside host, each in its own network namespace.
# The functions run in the network, mount and PID namespaces of host-local-network.test.ts.
for kind in net mnt pid; do
  case " $HOST_NAMESPACES " in
    "  " | *" $(readlink /proc/self/ns/$kind) "*) echo "refusing to run in the $kind namespace of the host" >&2; exit 1 ;;
  esac
done
export OVS_RUNDIR=/run/openvswitch OVN_RUNDIR=/run/openvswitch OVN_NB_DB=unix:/run/openvswitch/nb.sock

on() { ip netns exec "$@"; }
peer() { on "$1" python3 -S test/programs/network_peer.py "${@:2}"; }
add_host() {
  ip netns add "$1"
  ip -n "$1" link set lo up
  peer "$1" serve >/dev/null 2>&1 &
}
# Usage: connect HOST NODE_INTERFACE ADDRESS ROUTER
connect() {
  ip -n node link add "$2" up type veth peer name eth0 netns "$1"
  ip -n "$1" address add "$3" dev eth0
  ip -n "$1" link set eth0 up
  [ -z "${4:-}" ] || ip -n "$1" route add default via "$4"
}
disable_offload() { on "$1" python3 -c "import host_local_network as h; h.disable_checksum_offload('$2')"; }
start_daemon() { on node "$@" --detach --no-chdir -vconsole:off -vsyslog:off --log-file="/run/$1.log" >/dev/null 2>&1; }
start_database() {
  [ -e "/run/$1.db" ] || ovsdb-tool create "/run/$1.db" "$OVN_ROOT/usr/share/$2.ovsschema"
  start_daemon ovsdb-server "/run/$1.db" --remote="punix:/run/openvswitch/$1.sock"
}

# Keeps only the databases of an earlier boot.
boot() {
  for host in $(ip netns list | cut -d ' ' -f 1); do
    ip netns pids "$host" | xargs -r kill -KILL
    ip netns delete "$host"
  done
  rm -rf /run/openvswitch /dev/shm/*
  mkdir /run/openvswitch
  echo netdev >/run/openvswitch/datapath
  echo 'nameserver 127.0.0.53' >/etc/resolv.conf
  for host in node outside pod instance; do add_host $host; done

  connect outside eth0 198.51.100.1/24
  ip -n node address add 198.51.100.10/24 dev eth0
  ip -n node route add default via 198.51.100.1
  # The outside host also plays the internet, a link-local service, and a second node with a Pod.
  for address in 203.0.113.7 169.254.7.7 198.51.100.11 10.244.1.2; do ip -n outside address add $address dev eth0; done
  ip -n node route add 10.244.1.0/24 via 198.51.100.11
  connect pod cni0 10.244.0.2/24 10.244.0.1
  ip -n node address add 10.244.0.1/24 dev cni0
  on node sysctl -qw net.ipv4.ip_forward=1
  for program in iptables-nft iptables-legacy; do
    on node $program -P FORWARD DROP
    on node $program -A FORWARD -d 10.244.0.0/16 -j ACCEPT
    on node $program -A FORWARD -s 10.244.0.0/16 -j ACCEPT
  done
  on node iptables-nft -t nat -A PREROUTING -d 10.96.0.20 -j DNAT --to-destination 203.0.113.7

  start_database db openvswitch/vswitch
  start_database nb ovn/ovn-nb
  start_database sb ovn/ovn-sb
  NODE=node SOUTHBOUND=unix:/run/openvswitch/sb.sock PROBE_INTERVAL_MS=0 \
    sh -e src/machines/openstack/kinds/ovn/scripts/set_external_ids.sh
  connect instance vm0 10.0.0.5/24 10.0.0.1
  ip -n instance link set eth0 address 02:00:00:00:00:05
  disable_offload instance eth0
  # Like a tap device without an address, this end must not pass packets to the IP stack of the node.
  on node sysctl -qw net.ipv4.conf.vm0.forwarding=0 net.ipv4.conf.vm0.arp_ignore=8
  start_daemon ovs-vswitchd
  start_daemon ovn-northd --ovnsb-db=unix:/run/openvswitch/sb.sock
  start_daemon ovn-controller
  ovs-vsctl --may-exist add-br br-int -- set Bridge br-int datapath_type=netdev fail_mode=secure \
    -- --may-exist add-port br-int vm0 -- set Interface vm0 external_ids:iface-id=vm
}

# Usage: create_router PREFIX
# Creates what Neutron does for a router on the flat network PREFIX.0/24, and for the floating IP PREFIX.100.
create_router() {
  ovn-nbctl --if-exists lr-del router -- --if-exists ls-del public -- --if-exists ls-del private
  ovn-nbctl ls-add public -- ls-add private -- lr-add router \
    -- lsp-add private vm -- lsp-set-addresses vm '02:00:00:00:00:05 10.0.0.5' \
    -- lsp-add public physnet -- lsp-set-type physnet localnet -- lsp-set-addresses physnet unknown \
    -- lsp-set-options physnet network_name=physnet1 \
    -- lrp-add router to-private 02:00:00:00:00:01 10.0.0.1/24 -- lrp-add router to-public 02:00:00:00:00:02 "$1.99/24"
  for switch in private public; do
    ovn-nbctl lsp-add $switch from-$switch -- lsp-set-type from-$switch router -- lsp-set-addresses from-$switch router \
      -- lsp-set-options from-$switch router-port=to-$switch
  done
  ovn-nbctl lrp-set-gateway-chassis to-public node -- lr-route-add router 0.0.0.0/0 "$1.1" \
    -- lr-nat-add router snat "$1.99" 10.0.0.0/24 -- lr-nat-add router dnat_and_snat "$1.100" 10.0.0.5
}

# Prints everything of the node that a host-local network could change.
describe_node() {
  ip -n node -oneline link | awk -F '[:@] *' '{ print $2 }' | sort
  ip -n node -4 -oneline address | awk '{ print $2, $4 }'
  ip -n node -4 route show table all
  for program in iptables-nft iptables-legacy; do on node $program-save 2>/dev/null | grep -E '^-A|^:.* (-|DROP) ' | sed 's/ \[.*//'; done
  ovs-vsctl list-br
}
