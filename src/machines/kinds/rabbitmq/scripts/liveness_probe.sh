#!/bin/bash
# Passes if the Erlang node is registered in epmd and responds.

# The request "n" lists the nodes: https://www.erlang.org/doc/apps/erts/erl_dist_protocol.html
is_registered() (
  exec 3<>/dev/tcp/127.0.0.1/4369 && printf '\0\1n' >&3 && timeout 2 grep -aq 'name rabbit at port' <&3
)
# A path other than /metrics makes the node respond without collecting metrics.
responds() (
  exec 3<>/dev/tcp/127.0.0.1/15692 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && timeout 2 grep -aq '^HTTP/' <&3
)

# A live node closes its HTTP port while it joins a cluster or is in a minority. Only then is the CLI needed, which
# starts another Erlang VM.
{ is_registered && responds; } 2>/dev/null || exec rabbitmq-diagnostics --quiet ping
