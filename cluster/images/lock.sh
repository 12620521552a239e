#!/usr/bin/env bash
# Usage: images/lock.sh [RELEASE]...
# Regenerates releases/RELEASE.txt from RELEASE.in. Pins every Python dependency of the release, for the Python versions in
# the Kolla images (3.11 to 3.13).
# Dependencies are resolved as of the release date on the first line of RELEASE.in, so they match the versions that the
# release was developed with. Packages pinned with == are exempt from this cutoff.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
images=$here/images
uv=$("$here/uv.sh")
[ $# -gt 0 ] || set -- $(cd "$images/releases" && basename -s .in -- *.in)
for release; do
  file=$images/releases/$release
  release_date=$(sed -n '1s/^# as of //p' "$file.in")
  [ -n "$release_date" ] || die "$file.in must start with '# as of YEAR-MONTH-DAY'"
  mapfile -t exemptions < <(sed -n 's/^\([-a-z]*\)==.*/--exclude-newer-package\n\1=2999-01-01/p' "$file.in")
  "$uv" pip compile --quiet --universal --python-version 3.11 --no-annotate --no-header --exclude-newer "$release_date" "${exemptions[@]}" "$file.in" -o "$file.txt"
  log_step "$release: $(wc -l <"$file.txt") packages"
done
