#!/bin/bash -e
# Starts a member of an OVN Raft cluster, and handles joining and leaving.
#
# A member without data joins the existing cluster. Only member 0 can create a cluster, and only after all other members
# report that they belong to none. Otherwise, losing its volume would create a second cluster. A standalone database is
# converted to a cluster and keeps its data.
#
# Environment: DB_NAME (such as OVN_Northbound), DB_FILE_PREFIX (such as ovnnb), DB_SCHEMA (the path of the schema file),
# DB_PORT, DB_LISTEN_HOST, PROBE_INTERVAL_MS and ELECTION_TIMER_MS.
# /etc/ovn-members/count contains the configured number of members and changes while the Pod runs.
file=/var/lib/openvswitch/$DB_FILE_PREFIX.db run=/run/ovn/${DB_FILE_PREFIX}_db
# Only the southbound database also trusts the CA of the node agents.
ca=/etc/ovn-transport/ca.crt
if [ -n "${CHASSIS_CA_FILE:-}" ]; then awk 1 $ca "$CHASSIS_CA_FILE" >/tmp/ca.crt; ca=/tmp/ca.crt; fi
tls=(--private-key=/etc/ovn-transport/tls.key --certificate=/etc/ovn-transport/tls.crt "--ca-cert=$ca")
statefulset=${HOSTNAME%-*} ordinal=${HOSTNAME##*-}
domain=$(sed -n 's/^search \([^ ]*\).*/\1/p' /etc/resolv.conf)

member_count() { cat /etc/ovn-members/count; }
host_of() { echo "$statefulset-$1.$statefulset.$domain"; }
raft_address() { echo "ssl:$(host_of "$1"):6643"; }
peer_ordinals() { for ((i = 0; i < $(member_count); i++)); do if [ "$i" != "$ordinal" ]; then echo "$i"; fi; done; }
ctl() { ovs-appctl -t "$run.ctl" "$@"; }

# Prints the cluster ID of member $1, or nothing if it has not joined a cluster. Fails if the member does not respond.
cluster_id_of() {
  local rows
  rows=$(ovsdb-client "${tls[@]}" --timeout=3 --no-headings --format=csv --data=bare \
    dump "ssl:$(host_of "$1"):$DB_PORT" _Server Database cid name) || return 1
  sed -n "s/^00000000-0000-0000-0000-000000000000,//; s/,$DB_NAME\$//p" <<<"$rows"
}
cluster_exists() { for peer in $(peer_ordinals); do [ -z "$(cluster_id_of "$peer" 2>/dev/null)" ] || return 0; done; return 1; }
can_bootstrap() {
  for peer in $(peer_ordinals); do
    cluster_id=$(cluster_id_of "$peer" 2>/dev/null) ||
      { echo "Waiting for $statefulset-$peer to respond, because it may belong to an existing Raft cluster"; return 1; }
    [ -z "$cluster_id" ] || return 1
  done
}

# Prints the server ID and the ordinal of every other server in the Raft configuration, one server per line.
raft_peers() { ctl cluster/status "$DB_NAME" | sed -n "/(self)/d; s/^ *\([0-9a-f]*\) (.* at ssl:$statefulset-\([0-9]*\)\..*/\1 \2/p"; }
is_desired_or_running() { [ "$1" -lt "$(member_count)" ] || getent hosts "$(host_of "$1")" >/dev/null; }
# Removes the servers that would count toward the quorum forever: the former identity of this member after the loss of
# its volume, and surplus members whose Pods were deleted before they could leave.
kick_stale_servers() {
  raft_peers | while read -r server_id peer; do
    # Check twice, because the member count and DNS can both be out of date.
    if [ "$peer" != "$ordinal" ] && { is_desired_or_running "$peer" || { sleep 30; is_desired_or_running "$peer"; }; }; then continue; fi
    ctl cluster/kick "$DB_NAME" "$server_id"
  done
}
# The highest ordinal leaves first, and only while all remaining members respond. If one of two remaining members were
# down, the cluster would lose its quorum.
can_leave() {
  [ "$ordinal" -ge "$(member_count)" ] && remaining=$(raft_peers) || return 1
  while read -r _ peer; do [ "$peer" -lt "$ordinal" ] && [ -n "$(cluster_id_of "$peer")" ] || return 1; done <<<"$remaining"
}
# The election timer is part of the replicated data. Only the leader can change it, and one change can at most double it.
adjust_election_timer() {
  local status current
  status=$(ctl cluster/status "$DB_NAME") && [[ $status =~ Role:\ leader.*Election\ timer:\ ([0-9]+) ]] || return 0
  current=${BASH_REMATCH[1]}
  [ "$current" = "$ELECTION_TIMER_MS" ] ||
    ctl cluster/change-election-timer "$DB_NAME" $((ELECTION_TIMER_MS < 2 * current ? ELECTION_TIMER_MS : 2 * current))
}
# Converts the database to the schema of this image. After a success, later calls do nothing.
convert_schema() {
  local needed current desired
  [ -z "${is_schema_checked:-}" ] && needed=$(ovsdb-client needs-conversion "unix:$run.sock" "$DB_SCHEMA") || return 0
  if [ "$needed" = yes ]; then
    current=$(ovsdb-client get-schema-version "unix:$run.sock" "$DB_NAME") && desired=$(ovsdb-tool schema-version "$DB_SCHEMA") || return 0
    # Never convert to an older schema, which would delete tables and columns. ovsdb-server can serve any schema.
    if printf '%s\n' "$current" "$desired" | sort --check=quiet --version-sort; then
      ovsdb-client convert "unix:$run.sock" "$DB_SCHEMA" || return 0
    fi
  fi
  is_schema_checked=true
}
# Succeeds if none of the functions above has work to do in a cluster of $1 members.
is_settled() {
  local status servers=0
  [ -n "${is_schema_checked:-}" ] && [ "$ordinal" -lt "$1" ] && status=$(ctl cluster/status "$DB_NAME") || return 1
  while read -r line; do [[ $line != *' at ssl:'* ]] || ((servers += 1)); done <<<"$status"
  [ "$servers" = "$1" ] && [[ $status = *"Election timer: $ELECTION_TIMER_MS"$'\n'* ]]
}
# Waits for five seconds. A settled member waits for up to two minutes, or until the member count changes, because each
# round of checks starts a dozen processes.
wait_for_next_round() {
  local count current next_round=$((SECONDS + 120))
  count=$(member_count)
  is_settled "$count" || next_round=0
  while sleep 5; read -r current </etc/ovn-members/count; ((SECONDS < next_round)) && [ "$current" = "$count" ]; do :; done
}

until [ -f "$file" ] || [ "$ordinal" -lt "$(member_count)" ]; do sleep 2; done
rm -f "$file.new"
if [ -f "$file" ] && ovsdb-tool db-is-standalone "$file"; then
  ovsdb-tool create-cluster "$file.new" "$file" "$(raft_address "$ordinal")"; mv "$file.new" "$file"
fi
until [ -f "$file" ]; do
  if [ "$ordinal" != 0 ] || cluster_exists; then
    mapfile -t remotes < <(for peer in $(peer_ordinals); do raft_address "$peer"; done)
    ovsdb-tool join-cluster "$file.new" "$DB_NAME" "$(raft_address "$ordinal")" "${remotes[@]}"; mv "$file.new" "$file"
  elif can_bootstrap; then
    ovsdb-tool create-cluster "$file.new" "$DB_SCHEMA" "$(raft_address "$ordinal")"; mv "$file.new" "$file"
  else sleep 1; fi
done

(
  set +e -o pipefail
  until ctl cluster/status "$DB_NAME" 2>/dev/null | grep 'Status: cluster member' >/dev/null; do sleep 1; done
  until convert_schema; kick_stale_servers; adjust_election_timer; can_leave; do wait_for_next_round; done
  until ctl cluster/leave "$DB_NAME"; ovsdb-client --timeout=60 wait "unix:$run.sock" "$DB_NAME" removed; do sleep 1; done
  # Delete the data, because a server that has left cannot rejoin with it.
  rm -f "$file"; ctl exit
) &
# The command line has no option for the inactivity probe of a listener.
printf '{"databases": {"%s": {}}, "remotes": {"punix:%s": {}, "pssl:%s:%s": {"inactivity-probe": %s}}}' \
  "$file" "$run.sock" "$DB_PORT" "$DB_LISTEN_HOST" "$PROBE_INTERVAL_MS" >/tmp/ovsdb-server.json
exec ovsdb-server -vconsole:info --pidfile="$run.pid" --unixctl="$run.ctl" --config-file=/tmp/ovsdb-server.json "${tls[@]}"
