#!/usr/bin/env bash
# Usage: python.sh [REQUIREMENTS]
# Creates a cached virtual environment from a requirements file and prints the path of its interpreter.
# Defaults to the libraries that OpenStack uses to parse its configuration.
. "$(dirname "$0")/env.sh"
requirements=${1:-$here/../test/programs/requirements.txt}
# OpenStack services do not support the latest Python, and load Debian's python-ldap. They therefore use Debian's Python.
# Tools use the version in .python-version, which uv finds in PATH or downloads.
case $requirements in
  *test/programs/* | *images/releases/*) python=/usr/bin/python3;;
  *) python=$(<"$here/../.python-version");;
esac
venv=$oso_home/python/$({ echo "$python"; cat "$requirements"; } | sha256sum | cut -c 1-16)
uv=$("$here/uv.sh")

exec 9>"$oso_home/python/lock"
flock 9
if [ ! -f "$venv/complete" ]; then
  log_step "creating $venv" >&2
  rm -rf "$venv"
  "$uv" venv --quiet --no-project --python "$python" "$venv" >&2
  # Builds use the pinned setuptools, because some source packages import pkg_resources, which newer versions lack.
  # python-ldap is omitted, because it needs a compiler and the OpenLDAP headers. Only the images use it.
  grep -v '^python-ldap==' "$requirements" >"$venv/requirements.txt"
  for attempt in 1 2 3; do
    if "$uv" pip install --quiet --python "$venv/bin/python" --no-deps --build-constraints "$requirements" --requirement "$venv/requirements.txt" >&2; then touch "$venv/complete"; break; fi
    [ "$attempt" = 3 ] && die "could not install $requirements"
  done
fi
echo "$venv/bin/python"
