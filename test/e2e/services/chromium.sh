#!/bin/sh
# Starts Chromium in the client network of cluster/gateway.sh. On the host, Chromium would cancel its requests with
# ERR_NETWORK_CHANGED whenever a Pod's network interface appears or disappears.
exec nsenter --net=/run/netns/oso-external "${CHROMIUM:-/usr/bin/chromium}" "$@"
