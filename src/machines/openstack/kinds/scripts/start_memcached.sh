#!/bin/sh -e
# Usage: start_memcached.sh memcached OPTION...
# Gives the cache half of $MEMORY_LIMIT (in bytes), and at most 256 MiB. The rest is for connections and TLS buffers.
mebibytes=$((MEMORY_LIMIT / 2 / 1048576))
exec "$@" -m "$((mebibytes < 256 ? mebibytes : 256))"
