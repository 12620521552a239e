#!/usr/bin/env bash
# python.sh [REQUIREMENTS]  - makes the Python environment with these packages, by default what OpenStack reads its settings with, and prints where its python is.
. "$(dirname "$0")/env.sh"
wanted=${1:-$here/../test/config-escaping/requirements.txt}
home=$oso_home/python/$(sha256sum "$wanted" | cut -c 1-16)
uv=$("$here/uv.sh")

exec 9>"$oso_home/python/lock"
flock 9
if [ ! -f "$home/complete" ]; then
  say "making $home" >&2
  rm -rf "$home"
  "$uv" venv --quiet --no-project --python /usr/bin/python3 "$home" >&2
  for try in 1 2 3; do
    if "$uv" pip install --quiet --python "$home/bin/python" --no-deps --requirement "$wanted" >&2; then touch "$home/complete"; break; fi
    [ "$try" = 3 ] && die "could not install $wanted"
  done
fi
echo "$home/bin/python"
