#!/bin/sh -e
# Usage: run_vswitchd.sh READY_FILE COMMAND...
# Runs ovs-vswitchd so that established traffic continues during a restart (ADR 20). Creates READY_FILE when a rollout
# may continue with the next node. If br-int stays without flows, the file no-flows makes ovn-controller unready.
#
# The kernel forwards with its cached flows while no daemon runs. A new daemon would flush that cache at once, so
# flow-restore-wait delays it until br-int has OpenFlow rules again. The other bridges need only their default rule.
ready_file=$1
shift
saved=/run/openvswitch/saved-flows
no_flows=/run/openvswitch/no-flows
bridge=unix:/run/openvswitch/br-int.mgmt
wait_seconds=60

vsctl() { ovs-vsctl --db=unix:/run/openvswitch/db.sock --retry "$@"; }
ofctl() { ovs-ofctl -O OpenFlow15 --no-names --timeout=20 "$@"; }
count_flows() { ofctl dump-aggregate "$bridge" 2>/dev/null; }
has_flows() { count_flows | grep -q 'flow_count=[1-9]'; }

save_flows() {
  rm -rf "$saved" "$saved.new"
  mkdir -m 700 "$saved.new" || return
  for table in tlv-map meters groups flows; do
    ofctl --no-stats "dump-$table" "$bridge" >"$saved.new/$table" || return
  done
  mv "$saved.new" "$saved"
}

# Flows refer to Geneve options, meters and groups, so they are restored last, in one transaction.
restore_flows() {
  options=$(awk '$1 ~ /^0x/ { printf "%s{class=%s,type=%s,len=%s}->%s", comma, $1, $2, $3, $4; comma = "," }' "$saved/tlv-map")
  meters=$(awk -v OFS=, '{ $1 = $1 } /^meter=/ { printf "\n%s", $0 } /^type=/ { printf "%s,", $0 }' "$saved/meters")
  ofctl add-tlv-map "$bridge" "$options" || return
  for meter in $meters; do ofctl add-meter "$bridge" "$meter" || return; done
  awk '/^ *group_id=/ { print "group add", $0; next } /actions=/ { print "flow add", $0 }' "$saved/groups" "$saved/flows" |
    ofctl bundle "$bridge" -
}

wait_for_flows() {
  deadline=$(($(date +%s) + wait_seconds))
  until has_flows; do
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 0.5
  done
}

resume_forwarding() {
  if [ -d "$saved" ]; then
    until count_flows >/dev/null; do sleep 0.1; done
    if restore_flows; then echo "Restored the saved flows of br-int."; fi
    # If ovn-controller connected first, saved flows may have overwritten newer ones. It replaces all when it reconnects.
    ovs-appctl -t /run/openvswitch/ovs-vswitchd.ctl bridge/reconnect br-int || true
  fi
  if ! wait_for_flows; then
    echo "br-int has no flows after $wait_seconds s, so the instances on this node have no network. Check its ovn-controller Pod."
    touch "$no_flows" || true
  fi
  until vsctl remove Open_vSwitch . other_config flow-restore-wait; do sleep 1; done
  # If the previous Pod had flows, its replacement caused the outage, and the rollout must stop here. Otherwise, waiting
  # could block the upgrade that repairs ovn-controller.
  while [ -d "$saved" ] && ! has_flows; do sleep 1; done
  rm -rf "$saved"
  touch "$ready_file"
  while [ -e "$no_flows" ] && ! has_flows; do sleep 1; done
  rm -f "$no_flows"
}

stop() {
  if has_flows; then save_flows || echo "Could not save the flows of br-int."; fi
  kill "$daemon"
  wait "$daemon" || true
  exit 0
}

# Old flows could allow traffic that a security group has blocked since then.
if [ -d "$saved" ] && [ $(($(date +%s) - $(date -r "$saved" +%s))) -gt 600 ]; then rm -rf "$saved"; fi
rm -f "$no_flows"
existing=$(vsctl --no-wait init -- --if-exists get Bridge br-int name)
if [ -n "$existing" ]; then
  vsctl --no-wait set Open_vSwitch . other_config:flow-restore-wait=true
  resume_forwarding &
else
  vsctl --no-wait remove Open_vSwitch . other_config flow-restore-wait
  rm -rf "$saved"
  touch "$ready_file"
fi
"$@" &
daemon=$!
trap stop TERM
wait "$daemon"
