#!/bin/sh
# Barbican 22.0.0 (2026.1) from PyPI: `barbican-manage --config-file FILE db upgrade` ignores the database in FILE if FILE
# is outside Barbican's default search path.
# The command validates the option (a missing file is an error), but creates the schema in the default database,
# barbican.sqlite in the working directory. It exits with code 0, and the configured database stays empty.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check barbican==22.0.0
mkdir home cwd
printf '[database]\nconnection = sqlite:///%s/configured.sqlite\n' "$workdir" >custom.conf
export HOME="$workdir/home"
if (cd cwd && ../env/bin/barbican-manage --config-file ../none.conf db upgrade) >log 2>&1; then echo 'barbican-manage accepted a missing configuration file'; exit 1; fi
(cd cwd && ../env/bin/barbican-manage --config-file ../custom.conf db upgrade) >log 2>&1 || { tail -n 20 log; exit 1; }
echo "created: $(find . -name '*.sqlite' -size +0)"
[ ! -s configured.sqlite ] && [ -s cwd/barbican.sqlite ]
