#!/bin/bash
# Starts a member of a RabbitMQ cluster, and handles joining and leaving.
#
# /etc/rabbitmq-members/count contains the configured number of members and changes while the Pod runs. On scale-down,
# the highest ordinal leaves first. Members that could not leave cleanly are removed before that, because a dead member
# would count as half of a two-member cluster.
set -eu
export PATH=/usr/lib/rabbitmq/bin:$PATH
statefulset=${HOSTNAME%-*} ordinal=${HOSTNAME##*-} data=/var/lib/rabbitmq/mnesia/rabbit@$HOSTNAME
# The readiness probe fails while the joining marker exists.
joining_marker=/var/lib/rabbitmq/joining left_marker=/var/lib/rabbitmq/left max_members=5

member_count() { cat /etc/rabbitmq-members/count; }
accepts_amqp() { (exec 3<>"/dev/tcp/$1/5671") 2>/dev/null; }
load_status() { status=$(rabbitmqctl -q cluster_status --formatter json); }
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

if [ -e "$left_marker" ]; then rm -rf "$data" "$left_marker"; fi
until [ -d "$data" ] || [ "$ordinal" -lt "$(member_count)" ]; do sleep 2; done
[ -d "$data" ] || touch "$joining_marker"
# A network policy can reject the first connections of this Pod, which would hide a running cluster from the loop below.
# The operator prepends the definition of this function. A new cluster has no server yet, so the wait is short.
[ -d "$data" ] || wait_for_servers 15 "$statefulset:5671"

# RabbitMQ reads the peer list only if it has no data.
cat /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/cluster.conf >/tmp/rabbitmq.conf
for ((i = 0; i < $(member_count); i++)); do
  echo "cluster_formation.classic_config.nodes.$((i + 1)) = rabbit@$statefulset-$i" >>/tmp/rabbitmq.conf
  # A member that has lost its volume cannot rejoin under its old name until the cluster has forgotten that name.
  if [ ! -d "$data" ] && [ "$i" != "$ordinal" ] && accepts_amqp "$statefulset-$i"; then
    rabbitmqctl -q -n "rabbit@$statefulset-$i" forget_cluster_node "rabbit@$HOSTNAME" || true
  fi
done

(
  until accepts_amqp 127.0.0.1; do sleep 2; done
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

  # Leave the cluster and stop the container. The next start deletes the data, so the member cannot rejoin with it.
  rabbitmq-queues -q shrink "rabbit@$HOSTNAME" --errors-only || true
  until rabbitmqctl -q stop_app && rabbitmqctl -q reset; do sleep 5; done
  touch "$left_marker"; kill 1
) &
exec rabbitmq-server
