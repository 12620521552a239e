#!/bin/bash
# Runs before every start of MariaDB. Records the server's major and minor version on the volume, and exits with code 1
# if a newer server has used the volume. Unlike the operator's check, it needs neither an image tag nor the checkpoint.
set -eu
file=/var/lib/mysql/server-version
version=$(mariadbd --no-defaults --version | grep -oE 'Ver [0-9]+\.[0-9]+' | grep -o '[0-9].*')
recorded=$(cat "$file" 2>/dev/null || true)
[ "$recorded" != "$version" ] || exit 0
if ! printf '%s\n' "$recorded" "$version" | sort --check=quiet --version-sort; then
  echo "MariaDB $version cannot start on this volume, because MariaDB $recorded has used it. Set spec.image to $recorded or later."
  exit 1
fi
echo "$version" >"$file.new"
sync "$file.new"
mv "$file.new" "$file"
