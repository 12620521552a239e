#!/bin/sh
# uWSGI 2.0.31 from PyPI, with an application that reads a chunked body with uwsgi.chunked_read(), as Glance does.
# The read fails if the client pauses for five seconds between chunks or sends a 2 MiB chunk, although HTTP allows both.
# Image uploads from slow sources or from clients with large buffers therefore fail. The relevant options are
# `chunked-input-timeout` (default 4 s) and `chunked-input-limit` (default 1 MiB).
# This script fails if the behavior changes. Requires a C compiler and the Python headers.
set -eu
workdir=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check uwsgi==2.0.31
cat >app.py <<'P'
import uwsgi


def application(environ, start_response):
    size = 0
    try:
        while data := uwsgi.chunked_read():
            size += len(data)
        result = f'{size} bytes'
    except OSError as error:
        result = f'{type(error).__name__}: {error}'
    start_response('200 OK', [('Connection', 'close')])
    return [result.encode()]
P
cat >check.py <<'P'
import socket
import sys
import time


def upload(size, pause):
    with socket.create_connection(('127.0.0.1', int(sys.argv[1]))) as connection:
        connection.sendall(b'PUT / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n')
        chunk = b'%x\r\n%s\r\n' % (size, b'x' * size)
        connection.sendall(chunk)
        time.sleep(pause)
        connection.sendall(chunk + b'0\r\n\r\n')
        return connection.makefile('rb').read().split(b'\r\n\r\n', 1)[1].decode()


for label, size, pause in ('no pause', 1000, 0), ('after 5 s', 1000, 5), ('2 MiB each', 2 * 1024 * 1024, 0):
    try:
        print(f'{label}: {upload(size, pause)}')
    except OSError as error:
        print(f'{label}: connection closed ({type(error).__name__})')
P
port=$(python3 -c "import socket; s = socket.create_server(('127.0.0.1', 0)); print(s.getsockname()[1])")
env/bin/uwsgi --http-socket "127.0.0.1:$port" --wsgi-file app.py --need-app --master --die-on-term >log 2>&1 & server=$!
until grep -q 'spawned uWSGI worker' log; do kill -0 "$server"; sleep 0.1; done
env/bin/python check.py "$port" | tee results
grep -qx 'no pause: 2000 bytes' results
grep -q '^after 5 s: OSError' results
! grep -q '^2 MiB each: 4194304 bytes' results
