#!/bin/sh
# uWSGI 2.0.31 from PyPI, with `https-socket`: the application worker also performs the TLS handshake.
# While the worker is busy, a plain HTTP client connects immediately and waits for the response. A TLS client waits in the
# handshake, so the delay counts against the shorter connect timeout of clients and gateways.
# Observed output: "busy: TCP connected", "busy: no handshake", "free: handshake done".
# This script fails if the behavior changes. Requires a C compiler, openssl, and the Python and OpenSSL headers.
set -eu
workdir=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check --no-cache-dir uwsgi==2.0.31
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key -out crt 2>/dev/null
mkfifo work
cat >service.py <<'P'
def application(environ, start_response):
    with open('work') as work:
        work.read()
    start_response('204 No Content', [])
    return []
P
port=$(python3 -c "import socket; s = socket.create_server(('127.0.0.1', 0)); print(s.getsockname()[1])")
env/bin/uwsgi --https-socket "127.0.0.1:$port,crt,key" --module service --master --die-on-term >log 2>&1 & server=$!
until grep -q 'spawned uWSGI worker' log; do kill -0 "$server"; sleep 0.1; done
python3 - "$port" <<'P' | tee results
import socket
import ssl
import sys

tls_context = ssl.create_default_context(cafile='crt')


def connect():
    plain = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    return tls_context.wrap_socket(plain, server_hostname='localhost', do_handshake_on_connect=False)


first = connect()
first.sendall(b'GET / HTTP/1.0\r\n\r\n')
with open('work', 'w'):  # the worker stays busy while this FIFO is open
    second = connect()
    print('busy: TCP connected')
    second.settimeout(3)
    try:
        second.do_handshake()
    except TimeoutError:
        print('busy: no handshake')
second.settimeout(60)
second.do_handshake()
print('free: handshake done')
P
grep -qx 'busy: no handshake' results
grep -qx 'free: handshake done' results
