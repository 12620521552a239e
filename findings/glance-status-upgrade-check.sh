#!/bin/sh
# Glance 33.0.0 (2026.2) from PyPI: `glance-status upgrade check`, which is to be run before an upgrade, with the smallest
# configuration that there is.
# It ends with exit code 255 and a traceback: no such option enabled_backends. Its own check for a store that is gone reads an
# option that nobody has registered by then. So a script that goes on only where the check is well never gets to 2026.2.
# Glance 32.0.0 says Success.
# Fails when that changes.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
printf '[database]\nconnection = sqlite:///%s/glance.db\n' "$folder" >glance.conf
said() {
  env/bin/pip install --quiet --disable-pip-version-check "glance==$1"
  code=0; env/bin/glance-status --config-file glance.conf upgrade check >log 2>&1 || code=$?
  echo "$1: exit code $code, $(grep -E 'NoSuchOptError: |Result: ' log | tail -n 1)"
}
said 32.0.0 | tee before | grep -q 'exit code 0, .*Success'
said 33.0.0 | tee after
grep -q 'exit code 255, .*no such option enabled_backends' after
cat before
