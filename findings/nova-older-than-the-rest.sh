#!/bin/sh
# Nova 33.0.2 (2026.1) from PyPI under uwsgi 2.0.31, where the others of its kind were of 2026.2 before: an upgrade that is
# taken back. Its API refuses to be that, and says why.
# Nobody hears it: uwsgi has an application and goes on running, and each request is answered by 500 without a word. For the
# answer is text where WSGI wants bytes; uwsgi throws it away, and its log has it as an "Unhandled object from iterator".
# Fails when that changes.
set -eu
folder=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$folder"' EXIT
server=
cd "$folder"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check nova==33.0.2 uwsgi==2.0.31
cp env/etc/nova/api-paste.ini .
cat >nova.conf <<C
[DEFAULT]
transport_url = fake://
state_path = $folder
[database]
connection = sqlite:///$folder/nova.db
[api_database]
connection = sqlite:///$folder/api.db
C
for what in api_db db; do env/bin/nova-manage --config-file nova.conf "$what" sync >sync.log 2>&1 || { cat sync.log; exit 1; }; done
env/bin/python3 - <<'P'
import sqlite3
with sqlite3.connect("nova.db") as database:
    database.execute("INSERT INTO services (host, binary, report_count, forced_down, deleted, version) VALUES ('other', 'nova-osapi_compute', 0, 0, 0, 74)")
P
OS_NOVA_CONFIG_DIR=$folder env/bin/uwsgi --http-socket 127.0.0.1:28774 --virtualenv env --module nova.wsgi.osapi_compute:application --enable-threads --need-app --die-on-term >log 2>&1 &
server=$!
until code=$(curl --silent --output answer --write-out '%{http_code}' http://127.0.0.1:28774/); do kill -0 "$server" || { tail log; exit 1; }; sleep 1; done
echo "HTTP $code, $(wc -c <answer) bytes; $(grep -o 'Unhandled object from iterator: .*Out of date.*(v72).*(v74)' log | tail -n 1)"
[ "$code" = 500 ] && [ ! -s answer ]
grep -q "Unhandled object from iterator: 'Out of date" log
