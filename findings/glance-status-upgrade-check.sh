#!/bin/sh
# Glance 33.0.0 (2026.2) from PyPI: the pre-upgrade command `glance-status upgrade check` crashes with a minimal
# configuration. It exits with code 255 and the error "no such option enabled_backends", because the check for a removed
# store reads the option before it is registered. Automation that requires this check to pass cannot upgrade to 2026.2.
# Glance 32.0.0 reports Success.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
printf '[database]\nconnection = sqlite:///%s/glance.db\n' "$workdir" >glance.conf
run_upgrade_check() {
  env/bin/pip install --quiet --disable-pip-version-check "glance==$1"
  code=0; env/bin/glance-status --config-file glance.conf upgrade check >log 2>&1 || code=$?
  echo "$1: exit code $code, $(grep -E 'NoSuchOptError: |Result: ' log | tail -n 1)"
}
run_upgrade_check 32.0.0 | tee before | grep -q 'exit code 0, .*Success'
run_upgrade_check 33.0.0 | tee after
grep -q 'exit code 255, .*no such option enabled_backends' after
cat before
