#!/bin/bash
# Passes if the Erlang node is registered in epmd, responds, and accepts authenticated Erlang connections.

# The request "n" lists the nodes: https://www.erlang.org/doc/apps/erts/erl_dist_protocol.html
is_registered() (
  exec 3<>/dev/tcp/127.0.0.1/4369 && printf '\0\1n' >&3 && timeout 2 grep -aq 'name rabbit at port' <&3
)
# A path other than /metrics makes the node respond without collecting metrics.
responds() (
  exec 3<>/dev/tcp/127.0.0.1/15692 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && timeout 2 grep -aq '^HTTP/' <&3
)

# Only the CLI can test an authenticated connection. It starts another Erlang VM, so its success is valid for five
# minutes. The CLI also decides if the HTTP port is closed, as it is while a live node joins a cluster or is in a minority.
last_ping=/dev/shm/last-ping
printf -v now '%(%s)T' -1
{ read -r pinged <$last_ping && ((now - pinged < 300)) && is_registered && responds; } 2>/dev/null && exit
rabbitmq-diagnostics --quiet ping || exit
echo "$now" >$last_ping || true
