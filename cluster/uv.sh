#!/usr/bin/env bash
# Usage: uv.sh
# Prints the path of the Python package installer uv. Installs it from PyPI if it is missing.
. "$(dirname "$0")/env.sh"
tools=$oso_home/python/uv-0.14.1
mkdir -p "$oso_home/python"
exec 9>"$tools.lock"
flock 9
if [ ! -x "$tools/bin/uv" ]; then
  "$here/deps.sh" python >&2
  rm -rf "$tools"
  /usr/bin/python3 -m venv "$tools" >&2
  "$tools/bin/pip" install --quiet --disable-pip-version-check --no-input --retries 5 --timeout 60 "uv==${tools##*-}" >&2 || die "could not install uv"
fi
echo "$tools/bin/uv"
