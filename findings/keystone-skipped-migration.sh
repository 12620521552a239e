#!/bin/sh
# Keystone 28.1.0 (2025.2) from PyPI skips a migration on a new database.
# The migration for this release is in a directory (`2025.02`) that Keystone does not search. `db_sync` does not apply it,
# but `db_sync --check` exits with code 0 and reports that the schema is up to date. The next release creates the missing index.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check keystone==28.1.0 'setuptools<81' 'sqlalchemy<2.1'
printf '[database]\nconnection = sqlite:///%s/keystone.db\n' "$workdir" >keystone.conf
env/bin/keystone-manage --config-file keystone.conf db_sync >log 2>&1 || { tail -n 20 log; exit 1; }
env/bin/keystone-manage --config-file keystone.conf db_sync --check >check 2>&1 || { tail -n 20 check; exit 1; }
find env -path '*/versions/2025.02/*.py' | sed 's|.*/versions/||' | tee packaged
env/bin/python -c "
import sqlite3
print('applied:', *sorted(row[0] for row in sqlite3.connect('keystone.db').execute('select version_num from alembic_version')))" | tee applied
grep -o 'up-to-date' check
grep -q e8725d6fa226 packaged
! grep -q e8725d6fa226 applied
