#!/bin/sh
# Neutron 29.0.0 (2026.2) from PyPI does not start in a clean environment with oslo.service 4.9.0, the latest version that it allows.
# `pip check` passes, but every command exits with "No module named 'eventlet'". oslo.service 4.9.0 dropped the dependency,
# but its WSGI server, which Neutron loads, still imports eventlet. All commands start with oslo.service 4.8.0.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check neutron==29.0.0 oslo.service==4.9.0 'sqlalchemy<2.1'
env/bin/pip check | tee results
for command in neutron-db-manage neutron-rpc-server neutron-periodic-workers; do
  env/bin/$command --help >log 2>&1 && result=starts || result=$(tail -n 1 log)
  echo "$command: $result"
done | tee -a results
grep -qx 'No broken requirements found.' results
test "$(grep -c "ModuleNotFoundError: No module named 'eventlet'" results)" = 3
