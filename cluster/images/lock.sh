#!/usr/bin/env bash
# Usage: images/lock.sh [RELEASE]...
# Regenerates releases/RELEASE.txt from RELEASE.in. Pins every Python dependency of the release, for the Python versions in
# the Kolla images (3.11 to 3.13).
# The first line of RELEASE.in selects the versions:
#   "# constraints COMMIT as of DATE"  the upper constraints in that commit of openstack/requirements, which Kolla also
#                                      uses. REQUIREMENTS_REPO must be the path of a clone of that repository.
#   "# as of DATE"                     the versions that were on PyPI on that date. Also applies to unconstrained packages.
# Packages pinned with == in RELEASE.in are exempt from both.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
images=$here/images
uv=$("$here/uv.sh")
[ $# -gt 0 ] || set -- $(cd "$images/releases" && basename -s .in -- *.in)
constraints=$(mktemp); trap 'rm -f "$constraints"' EXIT
for release; do
  file=$images/releases/$release
  [[ $(head -n 1 "$file.in") =~ ^#(\ constraints\ ([0-9a-f]+))?\ as\ of\ ([-0-9]+)$ ]] || die "$file.in must start with '# [constraints COMMIT] as of YEAR-MONTH-DAY'"
  commit=${BASH_REMATCH[2]} release_date=${BASH_REMATCH[3]}
  if [ -n "$commit" ]; then
    git -C "${REQUIREMENTS_REPO:?set it to the path of a clone of openstack/requirements}" show "$commit:upper-constraints.txt" \
      | sed 's/===/==/' | grep -vif <(sed -n 's/^\([-a-z]*==\).*/^\1/p' "$file.in")
  fi >"$constraints"
  mapfile -t exemptions < <(sed -n 's/^\([-_.[:alnum:]]*\)==.*/--exclude-newer-package\n\1=2999-01-01/p' "$file.in" "$constraints")
  "$uv" pip compile --quiet --universal --python-version 3.11 --no-annotate --no-header --exclude-newer "$release_date" "${exemptions[@]}" \
    --constraints "$constraints" --build-constraints <(echo 'setuptools<81') "$file.in" -o "$file.txt"
  log_step "$release: $(wc -l <"$file.txt") packages"
done
