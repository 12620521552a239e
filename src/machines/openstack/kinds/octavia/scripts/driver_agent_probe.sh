#!/bin/sh -e
# Usage: driver_agent_probe.sh SOCKET_DIRECTORY [COMMAND...]
# Fails unless every process of the driver agent runs. Then runs the command as a further check.
#
# A socket file outlives its server, so the script looks for listeners. It does not connect, because the agent expects a
# request on each connection.

for name in status stats get; do
  # The flags 00010000 mark a listening socket.
  grep -q " 00010000 .* $1/$name.sock\$" /proc/net/unix || { echo "No process listens on $1/$name.sock"; exit 1; }
done
# This process applies floating IPs and the results of health monitors. The agent does not notice its exit.
grep -qsz '^octavia-driver-agent - provider_agent' /proc/[0-9]*/cmdline || { echo 'The provider agent has exited'; exit 1; }
shift
exec "$@"
