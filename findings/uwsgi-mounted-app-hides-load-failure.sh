#!/bin/sh
# uWSGI 2.0.31 from PyPI, with `need-app`, a main application and a mounted health check application (`mount`).
# If the main application fails to load, the health check application becomes the default and returns success for every
# path. `need-app` does not stop the server, because one application was loaded. Only the log shows the failure.
# This script fails if the behavior changes. Requires a C compiler and the Python headers.
set -eu
workdir=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check uwsgi==2.0.31
echo "raise RuntimeError('database unavailable')" >service.py
cat >health.py <<'P'
def application(environ, start_response):
    start_response('204 No Content', [])
    return []
P
port=$(python3 -c "import socket; s = socket.create_server(('127.0.0.1', 0)); print(s.getsockname()[1])")
env/bin/uwsgi --http-socket "127.0.0.1:$port" --module service --mount /healthy=health.py --need-app --master --die-on-term >log 2>&1 & server=$!
until grep -q 'spawned uWSGI worker' log; do kill -0 "$server"; sleep 0.1; done
grep 'unable to load app' log
python3 - "$port" <<'P' | tee results
import http.client
import sys

for path in '/healthy', '/accounts/17':
    connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]))
    connection.request('GET', path)
    print(path, connection.getresponse().status)
P
grep -qx '/accounts/17 204' results
