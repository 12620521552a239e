#!/bin/sh -e
# Connects Open vSwitch to the network interfaces of the node. watch_links.sh follows in the same shell.
#
# Environment:
#   HOST_IP           The address of the node.
#   TUNNEL_INTERFACE  The interface for Geneve tunnels. If empty, tunnels use HOST_IP.
#   MAPPINGS          Entries of the form PROVIDER_NETWORK:BRIDGE:INTERFACE, separated by spaces. If INTERFACE is
#                     empty, the bridge belongs to the administrator of the node, and the script does not change it.
#   CMS_OPTIONS       The value of ovn-cms-options, from which Neutron reads the gateway role and the availability zone.
#   READY_FILE        The file to create on success.
#
# All checks run before the first change. If one fails, the script rejects the settings, and the node keeps its own.

vsctl() { ovs-vsctl --db=unix:/run/openvswitch/db.sock --retry --timeout=120 "$@"; }
reject() {
  echo "$1"
  report_result rejected badNetwork '{}' "$1"
  exit 1
}
link_exists() { ip link show dev "$1" >/dev/null 2>&1; }
# Prints the addresses of an interface with their prefix lengths, IPv4 first.
addresses_of() { ip -o address show dev "$1" scope global | awk '{ print $4 }'; }
routes_of() { { ip -4 route show table all dev "$1"; ip -6 route show table all dev "$1"; } | grep -v -e fe80:: -e ff00:: || true; }
has_gateway_route() { { ip -4 route show table all; ip -6 route show table all; } | grep -E '^default|via ' | grep -qF " dev $1 "; }
bridge_of() { vsctl port-to-br "$1" 2>/dev/null || true; }
# Prints the names of the bridges or ports that this script has created for provider networks.
list_managed() { vsctl --bare --columns=name find "$1" external_ids:openstack-operator=provider; }

require_link() {
  link_exists "$2" && return
  names=$(ip -o link show | awk -F '[:@] *' '$2 !~ /^(lo$|ovs-|br-|tap|veth|cali|lxc|genev_)/ { print $2 }' | head -n 12 | xargs)
  reject "the $1 $2 does not exist. The node has these interfaces: $names"
}

# Open vSwitch takes over all traffic of a port, so an interface that the node itself uses must never become one.
require_unused() {
  master=$(ip -o link show dev "$1" | sed -n 's/.* master \([^ ]*\) .*/\1/p')
  [ -z "$master" ] || reject "the interface $1 belongs to $master. Specify an interface that is not part of a bond or bridge"
  [ -z "$(bridge_of "$1")" ] || reject "the interface $1 is already a port of the bridge $(bridge_of "$1")"
  ! vsctl br-exists "$1" || reject "the interface $1 is an Open vSwitch bridge. Specify a network interface of the node"
  ! has_gateway_route "$1" || reject "the node has routes through the interface $1 and could lose its connection. Specify a dedicated interface"
}

# ovn-controller connects a provider bridge to br-int with patch ports, which work only within one datapath.
check_existing_bridge() {
  vsctl br-exists "$1" ||
    reject "the Open vSwitch bridge $1 does not exist. Create it, or set interface in networkMappings so that the operator creates it"
  actual=$(vsctl get Bridge "$1" datapath_type | tr -d '"')
  [ "${actual:-system}" = "$datapath" ] ||
    reject "the bridge $1 in networkMappings has the datapath type ${actual:-system}, but the node uses $datapath. Set its datapath_type to $datapath"
}

check_mapping() {
  if [ -z "$2" ]; then
    check_existing_bridge "$1"
    return
  fi
  if vsctl br-exists "$1" && ! list_managed Bridge | grep -qxF "$1"; then
    reject "the bridge $1 exists and does not belong to the operator. Remove interface from its entry in networkMappings, or specify another bridge"
  fi
  require_link "uplink interface" "$2"
  if link_exists "$1" && ! vsctl br-exists "$1"; then
    # The userspace datapath leaves a tap device behind if the database of the node is lost.
    ip -d link show dev "$1" | grep -qwE 'tun|openvswitch' || reject "the bridge name $1 is already used by another interface"
  fi
  if list_managed Port | grep -qxF "$2"; then return; fi
  address=$(addresses_of "$2" | head -n 1)
  [ -z "$address" ] || reject "the uplink interface $2 has the address $address, which would become unreachable. Specify an interface without addresses"
  require_unused "$2"
  [ -z "$(routes_of "$2")" ] || reject "the node has routes through the uplink interface $2. Specify a dedicated interface"
}

# Tries a new uplink on a bridge that forwards nothing, while the previous uplink still works. Open vSwitch rejects the
# parent of a macvlan or ipvlan interface, for example, and such a child can be hidden in another network namespace.
probe_uplink() {
  if [ -z "$2" ] || list_managed Port | grep -qxF "$2"; then return; fi
  vsctl add-br "$probe_bridge" -- set Bridge "$probe_bridge" datapath_type="$datapath" fail_mode=secure \
    -- add-port "$probe_bridge" "$2"
  error=$(vsctl get Interface "$2" error)
  vsctl del-br "$probe_bridge"
  [ "$error" = '[]' ] ||
    reject "Open vSwitch cannot use the uplink interface $2: $error. Specify an interface that is not the parent of a macvlan or ipvlan interface"
}

# Sets tunnel_ip.
check_tunnel() {
  tunnel_ip=$HOST_IP
  [ -n "$TUNNEL_INTERFACE" ] || return 0
  require_link "tunnel interface" "$TUNNEL_INTERFACE"
  holder=$TUNNEL_INTERFACE
  if [ "$(bridge_of "$holder")" = br-tun ]; then
    [ -n "$(addresses_of "$holder")" ] || holder=br-tun
  elif [ "$datapath" = netdev ]; then
    ! addresses_of "$holder" | cut -d / -f 1 | grep -qxF "$HOST_IP" ||
      reject "the tunnel interface $holder has the address of the node. Specify a dedicated interface, or load the openvswitch kernel module"
    require_unused "$holder"
  fi
  tunnel_ip=$(addresses_of "$holder" | head -n 1 | cut -d / -f 1)
  [ -n "$tunnel_ip" ] || reject "the tunnel interface $TUNNEL_INTERFACE has no IP address"
}

move_addresses() {
  for address in $(addresses_of "$1"); do
    ip address replace "$address" dev "$2"
    ip address delete "$address" dev "$1"
  done
}

# The userspace datapath can only send tunnel packets through a bridge that has the tunnel address.
# See https://docs.openvswitch.org/en/latest/howto/userspace-tunneling/.
configure_tunnel_bridge() {
  wanted=
  [ "$datapath" != netdev ] || wanted=$TUNNEL_INTERFACE
  for port in $(vsctl list-ports br-tun 2>/dev/null); do
    [ "$port" != "$wanted" ] || continue
    if link_exists "$port"; then move_addresses br-tun "$port"; fi
    vsctl del-br br-tun
  done
  if [ -n "$wanted" ]; then
    mac=$(ip -o link show dev "$wanted" | sed 's/.*link\/ether \([^ ]*\).*/\1/')
    vsctl --may-exist add-br br-tun -- set Bridge br-tun datapath_type=netdev other_config:hwaddr="\"$mac\"" \
      -- --may-exist add-port br-tun "$wanted"
    ip link set dev br-tun up
    move_addresses "$wanted" br-tun
  elif [ "$datapath" = netdev ]; then
    echo "Tunnels to other nodes carry no traffic, because the userspace datapath requires a dedicated tunnelInterface."
  fi
}

# If a mapping no longer has an interface, its bridge and its uplink pass to the administrator.
remove_stale_mappings() {
  for port in $(list_managed Port); do
    bridge=$(bridge_of "$port")
    case "$MAPPINGS " in
      *":$bridge:$port "*) ;;
      *":$port "*) vsctl del-port "$port" ;; # moves to another bridge
      *":$bridge: "*) vsctl remove Port "$port" external_ids openstack-operator ;;
      *) vsctl del-port "$port" ;;
    esac
  done
  for bridge in $(list_managed Bridge); do
    case "$MAPPINGS " in
      *":$bridge: "*) vsctl remove Bridge "$bridge" external_ids openstack-operator ;;
      *":$bridge:"*) ;;
      *) vsctl del-br "$bridge" ;;
    esac
  done
}

add_mapping() {
  [ -n "$2" ] || return 0
  vsctl --may-exist add-br "$1" -- set Bridge "$1" datapath_type="$datapath" external_ids:openstack-operator=provider \
    -- --may-exist add-port "$1" "$2" -- set Port "$2" external_ids:openstack-operator=provider
  ip link set dev "$2" up
  error=$(vsctl get Interface "$2" error)
  [ "$error" = '[]' ] || reject "Open vSwitch cannot use the uplink interface $2: $error"
}

# The userspace datapath enables promiscuous mode on a new tap device by rewriting all of its flags. If libvirt sets the
# device up at the same moment, the device stays down and the instance has no network.
repair_taps() {
  { ip -o link show; ip -o monitor link; } | while read -r _ name flags _; do
    case $name$flags in
      *,UP*) ;;
      tap????????-??:*PROMISC*) ip link set dev "${name%:}" up 2>/dev/null || true ;; # deleted devices also match
    esac
  done
}

# Calls the function $1 with the bridge and the interface of each mapping.
for_each_mapping() {
  for mapping in $MAPPINGS; do
    "$1" "$(echo "$mapping" | cut -d : -f 2)" "${mapping##*:}"
  done
}

rm -f "$READY_FILE"
datapath=$(cat /run/openvswitch/datapath)
probe_bridge=ovs-uplink-test
vsctl --if-exists del-br "$probe_bridge"
check_tunnel
for_each_mapping check_mapping
for_each_mapping probe_uplink

configure_tunnel_bridge
remove_stale_mappings
for_each_mapping add_mapping
bridge_mappings=$(for mapping in $MAPPINGS; do echo "${mapping%:*}"; done | paste -s -d ,)
vsctl set Open_vSwitch . external_ids:ovn-encap-ip="\"$tunnel_ip\"" \
  external_ids:ovn-bridge-mappings="\"$bridge_mappings\"" external_ids:ovn-cms-options="\"$CMS_OPTIONS\""
echo "Tunnel address: $tunnel_ip. Provider networks: ${MAPPINGS:-none}. Options: ${CMS_OPTIONS:-none}."

touch "$READY_FILE"
if [ "$datapath" = netdev ]; then repair_taps & fi
