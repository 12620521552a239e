#!/bin/sh -e
# Usage: launch.sh interruptible|direct COMMAND...
# Sets the soft and hard open-file limits, and replaces this shell with the command. See `launchCommand`.
limit=65536
# shellcheck disable=SC3045 # dash, Bash and BusyBox support these options.
ulimit -n "$(($(ulimit -Hn) < limit ? $(ulimit -Hn) : limit))"
mode=$1
shift
# All Kolla images contain dumb-init, but a custom image may not.
if [ "$mode" = interruptible ] && command -v dumb-init >/dev/null; then exec dumb-init --single-child -- "$@"; fi
exec "$@"
