#!/bin/sh -e
# Watches the interfaces that the node forwards traffic through, and hands over the routers of a gateway whose uplink has
# no carrier (ADR 20). Runs after configure_node_network.sh, and also reads its environment.
#
# Environment:
#   TUNNEL_MTU     The MTU that tunnels need. If empty, it is not checked.
#   NETWORK_MTUS   Entries of the form PROVIDER_NETWORK:MTU, separated by spaces.
#   FAULT_FILE     Receives the first fault as `link-fault INTERFACE NETWORK [MTU REQUIRED_MTU]`, or is empty.
#   TLS_OPTIONS    The options with which a gateway connects to the southbound database.

# Does not wait for Open vSwitch, whose own Pod reports its failure.
query_ovs() { ovs-vsctl --db=unix:/run/openvswitch/db.sock --timeout=3 --no-wait --bare "$@" 2>/dev/null; }
contains() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac }
report() { fault=${fault:-link-fault $*}; }

# Sets has_carrier and mtu. A missing interface has no carrier.
read_link() {
  link=$(ip -o link show dev "$1" 2>/dev/null) || link=
  case $link in *LOWER_UP*) has_carrier=true ;; *) has_carrier=false ;; esac
  mtu=${link#* mtu }
  mtu=${mtu%% *}
}

# Prints the network interfaces on a bridge of the administrator. Patch, internal and DPDK ports are not among them.
list_uplinks() {
  for name in $(query_ovs list-ifaces "$1"); do
    case $(query_ovs get Interface "$name" type) in '""' | system) echo "$name" ;; esac
  done
}

# Usage: check_uplink PROVIDER_NETWORK INTERFACE...
# One interface with a carrier is enough, because several interfaces are usually a bond.
check_uplink() {
  network=$1
  shift
  needed=0
  for entry in $NETWORK_MTUS; do [ "${entry%:*}" != "$network" ] || needed=${entry#*:}; done
  is_connected=false
  for name; do
    read_link "$name"
    $has_carrier || continue
    is_connected=true
    [ "$mtu" -ge "$needed" ] || report "$name" "$network" "$mtu" "$needed"
  done
  if [ $# -gt 0 ] && ! $is_connected; then
    report "$1" "$network"
    disconnected="$disconnected $network"
  fi
}

# A node without tunnels needs no tunnel interface.
check_tunnels() {
  peer=$(query_ovs --columns=options find Interface type=geneve | sed -n 's/.*remote_ip=\([0-9a-f.:]\{3,\}\)\( .*\)*$/\1/p' | sort | head -n 1)
  [ -n "$peer" ] || return 0
  if [ -n "$TUNNEL_INTERFACE" ]; then
    read_link "$TUNNEL_INTERFACE"
    $has_carrier || report "$TUNNEL_INTERFACE" -
  fi
  # The tunnel address can be on a dummy interface, so the route determines the MTU.
  name=$(ip -o route get "$peer" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
  [ "$name" != br-tun ] || name=$TUNNEL_INTERFACE
  read_link "$name"
  if $has_carrier && [ "$mtu" -lt "${TUNNEL_MTU:-0}" ]; then report "$name" - "$mtu" "$TUNNEL_MTU"; fi
}

# Prints the provider networks that another gateway can forward. Fails if a database does not respond.
# The record of a dead gateway remains, so BFD has to reveal it. Gateways that share a router have a BFD session.
list_networks_of_peers() {
  southbound=$(query_ovs get Open_vSwitch . external_ids:ovn-remote) || return
  excluded=$(query_ovs get Open_vSwitch . external_ids:system-id) || return
  for port in $(query_ovs --columns=name find Interface type=geneve 'bfd_status:state!=up'); do
    excluded="$excluded $(query_ovs get Port "$port" external_ids:ovn-chassis-id | cut -d @ -f 1)"
  done
  # shellcheck disable=SC2086 # TLS_OPTIONS is a list.
  records=$(ovsdb-client --timeout=3 $TLS_OPTIONS --data=bare --no-headings \
    dump "$(echo "$southbound" | tr -d '"')" OVN_Southbound Chassis name other_config 2>/dev/null) || return
  echo "$records" | awk -v excluded=" $(echo "$excluded" | tr -d '"') " '
    /[=,]enable-chassis-as-gw/ && !index(excluded, " " $1 " ") && match($0, / ovn-bridge-mappings=[^ ]*/) {
      for (i = split(substr($0, RSTART + 21, RLENGTH - 21), mappings, ","); i > 0; i--) {
        sub(/:.*/, "", mappings[i])
        if ($0 !~ ",no-carrier=" mappings[i] "([, ]|$)") printf "%s ", mappings[i]
      }
    }'
}

# Neutron moves the routers of a provider network away from a chassis that no longer maps it. The option no-carrier
# tells the other gateways not to rely on this one. A mapping is removed only after another gateway has been able to
# forward in three rounds, so that uplinks that fail together move nothing.
hand_over_routers() {
  if [ -z "$disconnected" ]; then
    covered=
  elif networks=$(list_networks_of_peers); then
    covered=$networks
  fi
  kept='' options=$CMS_OPTIONS
  for mapping in $MAPPINGS; do
    network=${mapping%%:*}
    if contains "$disconnected" "$network"; then
      options="$options,no-carrier=$network"
      if contains "$covered" "$network" && contains "$covered_1" "$network" && contains "$covered_2" "$network"; then continue; fi
    fi
    kept=${kept:+$kept,}${mapping%:*}
  done
  covered_2=$covered_1 covered_1=
  for network in $disconnected; do ! contains "$covered" "$network" || covered_1="$covered_1 $network"; done
  if [ "$kept $options" != "$published" ] &&
    query_ovs set Open_vSwitch . external_ids:ovn-bridge-mappings="\"$kept\"" external_ids:ovn-cms-options="\"$options\""; then
    published="$kept $options"
    echo "The gateway offers these provider networks: ${kept:-none}."
  fi
}

trap 'exit 0' TERM
covered='' covered_1='' covered_2='' published='' recorded=unknown
case $CMS_OPTIONS in enable-chassis-as-gw*) is_gateway=true interval=1 ;; *) is_gateway=false interval=5 ;; esac
while :; do
  fault='' disconnected=
  for mapping in $MAPPINGS; do
    bridge=${mapping#*:} uplinks=${mapping##*:}
    # shellcheck disable=SC2086 # The uplinks are a list.
    check_uplink "${mapping%%:*}" ${uplinks:-$(list_uplinks "${bridge%:*}")}
  done
  check_tunnels
  if [ "$fault" != "$recorded" ]; then
    printf %s "$fault" >"$FAULT_FILE.new"
    mv "$FAULT_FILE.new" "$FAULT_FILE"
    recorded=$fault
    echo "${fault:-All links work.}"
  fi
  if $is_gateway; then hand_over_routers; fi
  sleep $interval &
  wait $!
done
