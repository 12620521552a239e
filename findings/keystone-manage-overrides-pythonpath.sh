#!/bin/sh
# Keystone 29.1.0 (2026.1) from PyPI: `keystone-manage` puts site-packages first in sys.path. A module on PYTHONPATH
# therefore does not override an installed module, as it does in other Python programs.
# keystone/cmd/manage.py prepends the parent directory of the keystone package, which is meant for a source checkout.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check --no-compile keystone==29.1.0 python-memcached==1.62
mkdir override
touch override/memcache.py
cat >override/sitecustomize.py <<'EOF'
import atexit
from importlib.machinery import PathFinder
atexit.register(lambda: print(PathFinder.find_spec("memcache").origin))
EOF
export PYTHONPATH="$workdir/override"
plain=$(env/bin/python -c pass)
env/bin/keystone-manage --version >output 2>log || { tail -n 20 log; exit 1; }
manage=$(tail -n 1 output)
printf 'python finds: %s\nkeystone-manage finds: %s\n' "$plain" "$manage"
[ "$plain" = "$workdir/override/memcache.py" ] && [ "${manage##*/site-packages/}" = memcache.py ]
