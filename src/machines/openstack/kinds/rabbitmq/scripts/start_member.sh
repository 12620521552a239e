#!/bin/bash
# Starts a member of a RabbitMQ cluster, and handles joining and leaving.
#
# A member without data joins a running member. Only member 0 can create a cluster, and only after all other members
# report that they have no data either. Otherwise, losing a volume could create a second cluster.
#
# /etc/rabbitmq-members/count contains the configured number of members and changes while the Pod runs. On scale-down,
# the highest ordinal leaves first. Members that could not leave cleanly are removed before that, because a dead member
# would count as half of a two-member cluster.
set -eu
export PATH=/usr/lib/rabbitmq/bin:$PATH
statefulset=${HOSTNAME%-*} ordinal=${HOSTNAME##*-} data=/var/lib/rabbitmq/mnesia/rabbit@$HOSTNAME
# The readiness probe fails while the joining marker exists. It contains the ordinals of the members to form a cluster
# with, so that an interrupted first start continues with the same decision.
joining_marker=/var/lib/rabbitmq/joining left_marker=/var/lib/rabbitmq/left max_members=5
# A member listens on this port only while it has no data and has not started its broker.
no_data_port=4370

member_count() { cat /etc/rabbitmq-members/count; }
peer_ordinals() { for ((i = 0; i < $(member_count); i++)); do if [ "$i" != "$ordinal" ]; then echo "$i"; fi; done; }
# The timeout is for network plugins that drop packets instead of rejecting them.
is_listening() { timeout 3 bash -c ": <>/dev/tcp/$1/$2" 2>/dev/null; }
accepts_amqp() { is_listening "$1" 5671; }
# Loads the cluster status of member $1, or else of this member.
load_status() { status=$(rabbitmqctl -q -n "rabbit@$statefulset-${1:-$ordinal}" cluster_status --formatter json); }
# Prints the nodes in the list $1 of the loaded status, each as "@<Pod name>".
list_nodes() { grep -o "\"$1\":[^]]*" <<<"$status" | grep -o "@$statefulset-[0-9]*" | sort; }
all_members_running() { load_status && [ "$(list_nodes disk_nodes)" = "$(list_nodes running_nodes)" ]; }

# Removes the other members with an ordinal of $1 or higher. Fails while the Pod of any such member exists.
forget_surplus_members() {
  for ((i = $1; i < max_members; i++)); do
    if [ "$i" != "$ordinal" ] && getent hosts "$statefulset-$i" >/dev/null; then return 1; fi
  done
  load_status || return 1
  for node in $(list_nodes disk_nodes); do
    i=${node##*-}
    if [ "$i" != "$ordinal" ] && [ "$i" -ge "$1" ]; then rabbitmqctl -q forget_cluster_node "rabbit$node" || return 1; fi
  done
}

report_no_data() {
  exec python3 -c 'import socket, sys
both = socket.has_dualstack_ipv6()
family = socket.AF_INET6 if both else socket.AF_INET
server = socket.create_server(("", int(sys.argv[1])), family=family, dualstack_ipv6=both)
while True:
    server.accept()[0].close()' "$no_data_port"
}
# A member that has lost its volume cannot rejoin under its old name until the cluster of member $1 has forgotten it.
forget_own_name() {
  load_status "$1" || return 1
  [[ $(list_nodes disk_nodes) != *"@$HOSTNAME"* ]] ||
    rabbitmqctl -q -n "rabbit@$statefulset-$1" forget_cluster_node "rabbit@$HOSTNAME"
}
# Writes the joining marker if this member without data may start. Otherwise, fails and sets `reason`.
choose_cluster() {
  local peer running=()
  reason='Waiting for the member count to include this member'
  [ "$ordinal" -lt "$(member_count)" ] || return 1
  for peer in $(peer_ordinals); do if accepts_amqp "$statefulset-$peer"; then running+=("$peer"); fi; done
  for peer in "${running[@]}"; do
    if forget_own_name "$peer"; then echo "$ordinal ${running[*]}" >"$joining_marker"; return; fi
  done
  reason='This member has no data, and waits until it can join a running member'
  [ "$ordinal" = 0 ] || return 1
  for peer in $(peer_ordinals); do
    reason="This member has no data, and waits for $statefulset-$peer, which may belong to an existing cluster"
    is_listening "$statefulset-$peer.$statefulset" "$no_data_port" || return 1
  done
  echo 0 >"$joining_marker"
}
# Stops the container. The next start deletes the data.
restart_without_data() { touch "$left_marker"; kill 1; exit; }

if [ -e "$left_marker" ]; then rm -rf "$data" "$left_marker"; fi
if [ ! -d "$data" ]; then
  report_no_data &
  reporter=$! reported=
  until choose_cluster; do
    [ "$reason" = "$reported" ] || echo "$reason"
    reported=$reason
    sleep 2
  done
  kill "$reporter" || true
fi

# RabbitMQ reads the peer list only until it has formed or joined a cluster.
if [ -s "$joining_marker" ]; then seeds=$(<"$joining_marker"); else seeds="$ordinal $(peer_ordinals)"; fi
cat /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/cluster.conf >/tmp/rabbitmq.conf
for seed in $seeds; do
  echo "cluster_formation.classic_config.nodes.$((seed + 1)) = rabbit@$statefulset-$seed" >>/tmp/rabbitmq.conf
done

(
  until accepts_amqp 127.0.0.1; do sleep 2; done
  # Of two single nodes, RabbitMQ keeps the one that started first. This member stays alone if its peer has restarted.
  if [ -s "$joining_marker" ] && [ "$seeds" != "$ordinal" ]; then
    until load_status; do sleep 2; done
    [ "$(list_nodes disk_nodes)" != "@$HOSTNAME" ] || restart_without_data
  fi
  # Replicate the quorum queues. The attempts are limited, because a queue without quorum cannot add a replica.
  for _ in 1 2 3 4 5; do
    [ -e "$joining_marker" ] || break
    if errors=$(rabbitmq-queues -s grow "rabbit@$HOSTNAME" all --errors-only) && [[ $errors != *error* ]]; then break; fi
    sleep 3
  done
  rm -f "$joining_marker"

  # Follow the member count until this member is surplus and can leave safely.
  applied_count=
  until [ "$ordinal" -ge "${applied_count:-$max_members}" ] && all_members_running; do
    count=$(member_count)
    if [ "$count" = "$applied_count" ] || ! forget_surplus_members "$count"; then sleep 5; else applied_count=$count; fi
  done

  # Leave the cluster. The member must not rejoin with its data.
  rabbitmq-queues -q shrink "rabbit@$HOSTNAME" --errors-only || true
  until rabbitmqctl -q stop_app && rabbitmqctl -q reset; do sleep 5; done
  restart_without_data
) &
exec rabbitmq-server
