#!/bin/sh
# python-openstackclient 10.5.0 with openstacksdk 4.27.0: `openstack server list --no-name-lookup` fails if Glance is down.
# The option skips image and flavor names, so the command needs no data from Glance. However, the client runs version
# discovery on the image service before it calls Nova. `openstack flavor list` works. A Nova health check that uses
# `server list` therefore also depends on Glance. This script uses stub Keystone and Nova servers.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'kill "$server" 2>/dev/null || true; rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check python-openstackclient==10.5.0 openstacksdk==4.27.0 keystoneauth1==5.20.0 osc-lib==4.7.1
cat >cloud.py <<'P'
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

port, closed_port = int(sys.argv[1]), int(sys.argv[2])
base_url = f'http://127.0.0.1:{port}'
server = {'id': 'a' * 8 + '-0000-4000-8000-' + 'a' * 12, 'name': 'first', 'status': 'ACTIVE', 'addresses': {}, 'image': '', 'flavor': {'original_name': 'small'}}


def endpoint(kind, url):
    return {'type': kind, 'name': kind, 'id': kind, 'endpoints': [{'id': kind, 'interface': 'public', 'region': 'RegionOne', 'region_id': 'RegionOne', 'url': url}]}


token = {'token': {
    'methods': ['password'], 'expires_at': '2999-01-01T00:00:00.000000Z', 'issued_at': '2026-01-01T00:00:00.000000Z',
    'user': {'id': 'u', 'name': 'admin', 'domain': {'id': 'default', 'name': 'Default'}},
    'project': {'id': 'p', 'name': 'admin', 'domain': {'id': 'default', 'name': 'Default'}},
    'roles': [{'id': 'r', 'name': 'admin'}],
    'catalog': [endpoint('identity', f'{base_url}/v3'), endpoint('compute', f'{base_url}/v2.1'), endpoint('image', f'http://127.0.0.1:{closed_port}')],
}}


def version(name, path, **extra):
    return {'id': name, 'status': 'CURRENT', 'links': [{'rel': 'self', 'href': f'{base_url}{path}'}], **extra}


class StubHandler(BaseHTTPRequestHandler):
    def send_json(self, body, status=200, **headers):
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
        self.send_json(token, 201, X_Subject_Token='t')

    def do_GET(self):
        path = self.path.split('?')[0].rstrip('/')
        print(path, flush=True)
        if path == '/v3':
            self.send_json({'version': version('v3.14', '/v3/')})
        elif path == '/v2.1':
            self.send_json({'version': version('v2.1', '/v2.1/', version='2.100', min_version='2.1')})
        elif path == '/v2.1/servers/detail':
            self.send_json({'servers': [server]})
        elif path == '/v2.1/flavors/detail':
            self.send_json({'flavors': [{'id': '1', 'name': 'small', 'ram': 64, 'disk': 0, 'vcpus': 1}]})
        else:
            self.send_json({'error': {'code': 404, 'message': 'not found'}}, 404)

    def log_message(self, *_):
        pass


ThreadingHTTPServer(('127.0.0.1', port), StubHandler).serve_forever()
P
find_free_port() { python3 -c "import socket; s = socket.create_server(('127.0.0.1', 0)); print(s.getsockname()[1])"; }
port=$(find_free_port) closed_port=$(find_free_port)
python3 cloud.py "$port" "$closed_port" >requests.log & server=$!
export OS_AUTH_URL="http://127.0.0.1:$port/v3" OS_USERNAME=admin OS_PASSWORD=x OS_PROJECT_NAME=admin OS_USER_DOMAIN_NAME=Default OS_PROJECT_DOMAIN_NAME=Default OS_REGION_NAME=RegionOne PYTHONWARNINGS=ignore
until python3 -c "import socket; socket.create_connection(('127.0.0.1', $port))" 2>/dev/null; do kill -0 "$server"; sleep 0.1; done
env/bin/openstack flavor list -f value -c Name | tee flavors
: >requests.log
if env/bin/openstack server list --no-name-lookup >output 2>&1; then echo 'server list succeeded without Glance'; exit 1; fi
cat output
grep -qx small flavors
grep -q 'The image service .* does not have any supported versions' output
! grep servers requests.log
