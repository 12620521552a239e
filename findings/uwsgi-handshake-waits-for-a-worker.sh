#!/bin/sh
# uWSGI 2.0.31 from PyPI, with `https-socket`: the handshake of TLS is work of the worker that runs the application. While
# that one answers a request, a client without TLS is connected at once and waits for its answer; one with TLS is not
# connected, so the wait counts against the short time that clients and gateways allow for connecting.
# Seen: "busy: TCP connected", "busy: no handshake", "free: handshake done".
# Fails when that changes. Needs a C compiler, openssl, and the headers of Python and OpenSSL.
set -eu
folder=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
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
python3 - "$port" <<'P' | tee seen
import socket
import ssl
import sys

trust = ssl.create_default_context(cafile='crt')


def connect():
    plain = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    return trust.wrap_socket(plain, server_hostname='localhost', do_handshake_on_connect=False)


first = connect()
first.sendall(b'GET / HTTP/1.0\r\n\r\n')
with open('work', 'w'):  # the application is at work for as long as this is open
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
grep -qx 'busy: no handshake' seen
grep -qx 'free: handshake done' seen
