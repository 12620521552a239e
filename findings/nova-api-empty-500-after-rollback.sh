#!/bin/sh
# Nova 33.0.2 (2026.1) from PyPI under uWSGI 2.0.31, after a rollback from 2026.2: the API refuses to serve requests because
# the database lists newer API services, but clients never receive the error message.
# uWSGI keeps running because an application was loaded, and every request returns 500 with an empty body. Nova returns the
# message as str, but WSGI requires bytes. uWSGI discards it and logs "Unhandled object from iterator".
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$workdir"' EXIT
server=
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check nova==33.0.2 uwsgi==2.0.31
cp env/etc/nova/api-paste.ini .
cat >nova.conf <<C
[DEFAULT]
transport_url = fake://
state_path = $workdir
[database]
connection = sqlite:///$workdir/nova.db
[api_database]
connection = sqlite:///$workdir/api.db
C
for database in api_db db; do env/bin/nova-manage --config-file nova.conf "$database" sync >sync.log 2>&1 || { cat sync.log; exit 1; }; done
env/bin/python3 - <<'P'
import sqlite3
with sqlite3.connect("nova.db") as database:
    database.execute("INSERT INTO services (host, binary, report_count, forced_down, deleted, version) VALUES ('other', 'nova-osapi_compute', 0, 0, 0, 74)")
P
OS_NOVA_CONFIG_DIR=$workdir env/bin/uwsgi --http-socket 127.0.0.1:28774 --virtualenv env --module nova.wsgi.osapi_compute:application --enable-threads --need-app --die-on-term >log 2>&1 &
server=$!
until code=$(curl --silent --output response --write-out '%{http_code}' http://127.0.0.1:28774/); do kill -0 "$server" || { tail log; exit 1; }; sleep 1; done
echo "HTTP $code, $(wc -c <response) bytes; $(grep -o 'Unhandled object from iterator: .*Out of date.*(v72).*(v74)' log | tail -n 1)"
[ "$code" = 500 ] && [ ! -s response ]
grep -q "Unhandled object from iterator: 'Out of date" log
