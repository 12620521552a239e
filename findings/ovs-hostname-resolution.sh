#!/bin/sh
# ovs 3.5.0 from PyPI, the Open vSwitch library that Neutron uses to connect to the OVN databases, cannot resolve host names.
# `tcp:127.0.0.1:PORT` connects, but `tcp:localhost:PORT` fails with "Connection refused", although the socket module
# connects to both. The library resolves names only with the `unbound` package, which it does not declare as a dependency.
# Without that package, it tries to connect to an empty host.
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check ovs==3.5.0
cat >check.py <<'P'
import os
import socket

from ovs.stream import Stream

with socket.create_server(('127.0.0.1', 0), family=socket.AF_INET) as listener:
    port = listener.getsockname()[1]
    socket.create_connection(('localhost', port)).close()
    for host in '127.0.0.1', 'localhost':
        error, _ = Stream.open_block(Stream.open(f'tcp:{host}:{port}'), 5000)
        print(f'{host}:', os.strerror(error) if error else 'connected')
P
env/bin/python check.py 2>log | tee results
grep -qx '127.0.0.1: connected' results
grep -qx 'localhost: Connection refused' results
