#!/bin/bash -e
# Fails if the broker does not accept connections, or during a resource alarm, which blocks all publishers.

# A new cluster member accepts connections before it has replicated the quorum queues. Stopping the next member at that
# point would leave the queues without quorum.
if [ -e /var/lib/rabbitmq/joining ]; then echo 'This member is joining the cluster and replicating the quorum queues'; exit 1; fi
exec 3<>/dev/tcp/127.0.0.1/5671
# Read the alarms from the metrics endpoint, because the RabbitMQ CLI tools start an Erlang VM on every call.
exec 4<>/dev/tcp/127.0.0.1/15692
printf 'GET /metrics HTTP/1.0\r\n\r\n' >&4
alarms=$(timeout 4 grep -oE '^rabbitmq_alarms_[a-z_]+ 1' <&4 || [ $? = 1 ])
if [ -n "$alarms" ]; then
  echo "RabbitMQ is blocking publishers because of a resource alarm: $alarms"
  exit 1
fi
