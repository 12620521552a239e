#!/bin/sh
# python-openstackclient 10.5.0 with openstacksdk 4.27.0, against servers that answer as Keystone and Nova do, in a cloud
# whose image service is away. `openstack server list --no-name-lookup` leaves out the names of images and flavors, and so
# needs nothing of Glance: it fails all the same, before it has asked Nova, since the client looks first which versions the
# image service has. `openstack flavor list`, of the same Nova, works. Who watches Nova by `server list` watches Glance, too.
# Fails when that changes.
set -eu
folder=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check python-openstackclient==10.5.0 openstacksdk==4.27.0 keystoneauth1==5.20.0 osc-lib==4.7.1
cat >cloud.py <<'P'
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

port, away = int(sys.argv[1]), int(sys.argv[2])
here = f'http://127.0.0.1:{port}'
server = {'id': 'a' * 8 + '-0000-4000-8000-' + 'a' * 12, 'name': 'first', 'status': 'ACTIVE', 'addresses': {}, 'image': '', 'flavor': {'original_name': 'small'}}


def endpoint(kind, url):
    return {'type': kind, 'name': kind, 'id': kind, 'endpoints': [{'id': kind, 'interface': 'public', 'region': 'RegionOne', 'region_id': 'RegionOne', 'url': url}]}


token = {'token': {
    'methods': ['password'], 'expires_at': '2999-01-01T00:00:00.000000Z', 'issued_at': '2026-01-01T00:00:00.000000Z',
    'user': {'id': 'u', 'name': 'admin', 'domain': {'id': 'default', 'name': 'Default'}},
    'project': {'id': 'p', 'name': 'admin', 'domain': {'id': 'default', 'name': 'Default'}},
    'roles': [{'id': 'r', 'name': 'admin'}],
    'catalog': [endpoint('identity', f'{here}/v3'), endpoint('compute', f'{here}/v2.1'), endpoint('image', f'http://127.0.0.1:{away}')],
}}


def version(name, path, **more):
    return {'id': name, 'status': 'CURRENT', 'links': [{'rel': 'self', 'href': f'{here}{path}'}], **more}


class Cloud(BaseHTTPRequestHandler):
    def answer(self, body, status=200, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(data)))
        for name, value in headers.items():
            self.send_header(name.replace('_', '-'), value)
        self.end_headers()
        self.wfile.write(data)

    def do_POST(self):
        self.rfile.read(int(self.headers['Content-Length']))
        self.answer(token, 201, X_Subject_Token='t')

    def do_GET(self):
        path = self.path.split('?')[0].rstrip('/')
        print(path, flush=True)
        if path == '/v3':
            self.answer({'version': version('v3.14', '/v3/')})
        elif path == '/v2.1':
            self.answer({'version': version('v2.1', '/v2.1/', version='2.100', min_version='2.1')})
        elif path == '/v2.1/servers/detail':
            self.answer({'servers': [server]})
        elif path == '/v2.1/flavors/detail':
            self.answer({'flavors': [{'id': '1', 'name': 'small', 'ram': 64, 'disk': 0, 'vcpus': 1}]})
        else:
            self.answer({'error': {'code': 404, 'message': 'not found'}}, 404)

    def log_message(self, *_):
        pass


ThreadingHTTPServer(('127.0.0.1', port), Cloud).serve_forever()
P
free() { python3 -c "import socket; s = socket.create_server(('127.0.0.1', 0)); print(s.getsockname()[1])"; }
port=$(free) away=$(free)
python3 cloud.py "$port" "$away" >asked & server=$!
export OS_AUTH_URL="http://127.0.0.1:$port/v3" OS_USERNAME=admin OS_PASSWORD=x OS_PROJECT_NAME=admin OS_USER_DOMAIN_NAME=Default OS_PROJECT_DOMAIN_NAME=Default OS_REGION_NAME=RegionOne PYTHONWARNINGS=ignore
until python3 -c "import socket; socket.create_connection(('127.0.0.1', $port))" 2>/dev/null; do kill -0 "$server"; sleep 0.1; done
env/bin/openstack flavor list -f value -c Name | tee flavors
: >asked
if env/bin/openstack server list --no-name-lookup >listed 2>&1; then echo 'it lists servers now'; exit 1; fi
cat listed
grep -qx small flavors
grep -q 'The image service .* does not have any supported versions' listed
! grep servers asked
