#!/bin/sh
# Keystone 27.0.0 (2025.1) from PyPI reports that it is healthy after its database becomes unavailable.
# GET /healthcheck and GET /v3, the usual readiness probe paths, still return 200. Authentication requests raise an
# exception, which a WSGI server returns as 500. A probe on either path keeps a broken Keystone Pod in its Service.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check keystone==27.0.0 'setuptools<81'
mkdir -m 700 keys
for key in 0 1; do
  env/bin/python -c 'from cryptography.fernet import Fernet; print(Fernet.generate_key().decode(), end="")' >keys/$key
done
cat >keystone.conf <<C
[database]
connection = sqlite:///$workdir/keystone.db
[fernet_tokens]
key_repository = keys
[fernet_receipts]
key_repository = keys
C
env/bin/keystone-manage --config-file keystone.conf db_sync >log 2>&1
cat >check.py <<'P'
import io
import json
import os

from keystone.server.wsgi import initialize_public_application

application = initialize_public_application()
os.remove('keystone.db')
os.mkdir('keystone.db')


def request_status(method, path, body=b''):
    lines = []
    environ = {
        'REQUEST_METHOD': method, 'PATH_INFO': path, 'SCRIPT_NAME': '', 'QUERY_STRING': '',
        'SERVER_NAME': 'localhost', 'SERVER_PORT': '5000', 'SERVER_PROTOCOL': 'HTTP/1.1', 'REMOTE_ADDR': '127.0.0.1',
        'CONTENT_TYPE': 'application/json', 'CONTENT_LENGTH': str(len(body)),
        'wsgi.version': (1, 0), 'wsgi.url_scheme': 'http', 'wsgi.input': io.BytesIO(body), 'wsgi.errors': io.StringIO(),
        'wsgi.multithread': False, 'wsgi.multiprocess': False, 'wsgi.run_once': False,
    }
    try:
        list(application(environ, lambda line, headers, info=None: lines.append(line)))
    except Exception as error:
        return type(error).__name__
    return lines[0].split()[0]


user = {'name': 'admin', 'domain': {'id': 'default'}, 'password': 'unused'}
login = json.dumps({'auth': {'identity': {'methods': ['password'], 'password': {'user': user}}}}).encode()
results = [request_status('GET', '/healthcheck'), request_status('GET', '/v3'), request_status('POST', '/v3/auth/tokens', login)]
with open('results', 'w') as file:
    print(*results, file=file)
P
OS_KEYSTONE_CONFIG_DIR="$workdir" env/bin/python check.py >>log 2>&1 || { tail -n 20 log; exit 1; }
echo "GET /healthcheck, GET /v3, POST /v3/auth/tokens: $(cat results)"
grep -Eq '^200 200 (500|DB[A-Za-z]+)$' results
