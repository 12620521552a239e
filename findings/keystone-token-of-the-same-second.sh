#!/bin/sh
# Keystone 27.0.0 (2025.1) from PyPI: a user gets another password and logs in with it within the same second.
# The login is answered 201, with a token that is good for nothing: GET /v3/auth/tokens says 404 of it, for as long as it
# would have lived. A change of a password takes away what was issued before it, by whole seconds. A token of the next second
# is good. So who sets a password and goes on at once has to ask whether his token is one.
# Fails when that changes.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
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
connection = sqlite:///$folder/keystone.db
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
cat >ask.py <<'P'
import io
import json
import time

from keystone.server.wsgi import initialize_public_application

application = initialize_public_application()


def ask(method, path, body=None, **headers):
    answer, text = [], json.dumps(body).encode() if body else b''
    environ = {
        'REQUEST_METHOD': method, 'PATH_INFO': path, 'SCRIPT_NAME': '', 'QUERY_STRING': '',
        'SERVER_NAME': 'localhost', 'SERVER_PORT': '5000', 'SERVER_PROTOCOL': 'HTTP/1.1', 'REMOTE_ADDR': '127.0.0.1',
        'CONTENT_TYPE': 'application/json', 'CONTENT_LENGTH': str(len(text)),
        'wsgi.version': (1, 0), 'wsgi.url_scheme': 'http', 'wsgi.input': io.BytesIO(text), 'wsgi.errors': io.StringIO(),
        'wsgi.multithread': False, 'wsgi.multiprocess': False, 'wsgi.run_once': False,
        **{f'HTTP_X_{name.upper()}_TOKEN': value for name, value in headers.items()},
    }
    said = b''.join(application(environ, lambda line, headers, info=None: answer.extend([line, dict(headers)])))
    return int(answer[0].split()[0]), answer[1], json.loads(said or b'{}')


def login(name, password):
    user = {'name': name, 'domain': {'id': 'default'}, 'password': password}
    scope = {'scope': {'project': {'name': 'admin', 'domain': {'id': 'default'}}}} if name == 'admin' else {}
    status, headers, _ = ask('POST', '/v3/auth/tokens', {'auth': {'identity': {'methods': ['password'], 'password': {'user': user}}, **scope}})
    return status, headers.get('X-Subject-Token')


_, admin = login('admin', 'first')
_, _, made = ask('POST', '/v3/users', {'user': {'name': 'somebody', 'password': 'p0'}}, auth=admin)
for attempt in range(1, 30):
    time.sleep(1 - time.time() % 1)
    second = int(time.time())
    ask('PATCH', f"/v3/users/{made['user']['id']}", {'user': {'password': f'p{attempt}'}}, auth=admin)
    status, token = login('somebody', f'p{attempt}')
    if int(time.time()) == second:
        break
time.sleep(1.1)
later = login('somebody', f'p{attempt}')[1]
good = [ask('GET', '/v3/auth/tokens', auth=admin, subject=each)[0] for each in (token, later)]
with open('answers', 'w') as file:
    print(status, *good, file=file)
P
OS_KEYSTONE_CONFIG_DIR="$folder" env/bin/python ask.py >>log 2>&1 || { tail -n 20 log; exit 1; }
echo "login in the same second, that token, one of a second later: $(cat answers)"
grep -qx '201 404 200' answers
