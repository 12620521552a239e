#!/bin/sh
# Keystone 27.0.0 (2025.1) from PyPI issues an invalid token if a user authenticates in the same second as a password change.
# Authentication returns 201, but GET /v3/auth/tokens returns 404 for the token's entire lifetime. A password change revokes
# earlier tokens with a resolution of one second. A token issued in the next second is valid. A client that authenticates
# immediately after a password change must therefore validate its token.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check keystone==27.0.0 'setuptools<81'
for keys in fernet credential; do
  mkdir -m 700 "$keys"
  for key in 0 1; do
    env/bin/python -c 'from cryptography.fernet import Fernet; print(Fernet.generate_key().decode(), end="")' >"$keys/$key"
  done
done
cat >keystone.conf <<C
[database]
connection = sqlite:///$workdir/keystone.db
[fernet_tokens]
key_repository = fernet
[fernet_receipts]
key_repository = fernet
[credential]
key_repository = credential
[identity]
password_hash_rounds = 4
C
env/bin/keystone-manage --config-file keystone.conf db_sync >log 2>&1
env/bin/keystone-manage --config-file keystone.conf bootstrap --bootstrap-password first >>log 2>&1
cat >check.py <<'P'
import io
import json
import time

from keystone.server.wsgi import initialize_public_application

application = initialize_public_application()


def request(method, path, body=None, **headers):
    response, text = [], json.dumps(body).encode() if body else b''
    environ = {
        'REQUEST_METHOD': method, 'PATH_INFO': path, 'SCRIPT_NAME': '', 'QUERY_STRING': '',
        'SERVER_NAME': 'localhost', 'SERVER_PORT': '5000', 'SERVER_PROTOCOL': 'HTTP/1.1', 'REMOTE_ADDR': '127.0.0.1',
        'CONTENT_TYPE': 'application/json', 'CONTENT_LENGTH': str(len(text)),
        'wsgi.version': (1, 0), 'wsgi.url_scheme': 'http', 'wsgi.input': io.BytesIO(text), 'wsgi.errors': io.StringIO(),
        'wsgi.multithread': False, 'wsgi.multiprocess': False, 'wsgi.run_once': False,
        **{f'HTTP_X_{name.upper()}_TOKEN': value for name, value in headers.items()},
    }
    response_body = b''.join(application(environ, lambda line, headers, info=None: response.extend([line, dict(headers)])))
    return int(response[0].split()[0]), response[1], json.loads(response_body or b'{}')


def login(name, password):
    user = {'name': name, 'domain': {'id': 'default'}, 'password': password}
    scope = {'scope': {'project': {'name': 'admin', 'domain': {'id': 'default'}}}} if name == 'admin' else {}
    status, headers, _ = request('POST', '/v3/auth/tokens', {'auth': {'identity': {'methods': ['password'], 'password': {'user': user}}, **scope}})
    return status, headers.get('X-Subject-Token')


_, admin = login('admin', 'first')
_, _, created = request('POST', '/v3/users', {'user': {'name': 'test-user', 'password': 'p0'}}, auth=admin)
for attempt in range(1, 30):
    time.sleep(1 - time.time() % 1)
    second = int(time.time())
    request('PATCH', f"/v3/users/{created['user']['id']}", {'user': {'password': f'p{attempt}'}}, auth=admin)
    status, token = login('test-user', f'p{attempt}')
    if int(time.time()) == second:
        break
time.sleep(1.1)
later = login('test-user', f'p{attempt}')[1]
validation_statuses = [request('GET', '/v3/auth/tokens', auth=admin, subject=subject)[0] for subject in (token, later)]
with open('results', 'w') as file:
    print(status, *validation_statuses, file=file)
P
OS_KEYSTONE_CONFIG_DIR="$workdir" env/bin/python check.py >>log 2>&1 || { tail -n 20 log; exit 1; }
echo "authentication in the same second, validation of that token, validation of a later token: $(cat results)"
grep -qx '201 404 200' results
