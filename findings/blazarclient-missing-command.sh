#!/bin/sh
# python-blazarclient 4.6.0, which Heat requires in OpenStack 2026.2, registers an `openstack` command whose class does
# not exist. With python-openstackclient 10.3.0, unrelated commands then print this line to standard error and succeed:
#   Could not load 'reservation_host_unset': module 'blazarclient.v1.shell_commands.hosts' has no attribute 'UnsetAttributeHost'
# With python-blazarclient 4.5.0, the same command prints no warning.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
for version in 4.5.0 4.6.0; do
  env/bin/pip install --quiet --disable-pip-version-check python-openstackclient==10.3.0 python-blazarclient==$version
  XDG_CACHE_HOME=$workdir/cache-$version env/bin/openstack help network list >/dev/null 2>$version.log
  echo "$version: $(cat $version.log)"
done
test ! -s 4.5.0.log
grep -q "Could not load 'reservation_host_unset'.*no attribute 'UnsetAttributeHost'" 4.6.0.log
