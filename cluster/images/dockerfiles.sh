#!/usr/bin/env bash
# Usage: images/dockerfiles.sh
# Builds the images in `names` for 2026.1 from Kolla's Dockerfiles for Debian, and stores them as one archive in the
# cache. An interrupted build resumes at the first missing image. See README.md for the steps that differ from Kolla's.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
require_root
"$here/deps.sh" images buildah
python=$("$here/python.sh" "$here/images/dockerfiles.txt")
mkdir -p "$image_home" "$oso_home/dockerfiles"
exec 8>"$oso_home/dockerfiles/.lock"; flock 8
exec "$python" "$here/images/dockerfiles.py" "$oso_home/dockerfiles" "$image_home"
