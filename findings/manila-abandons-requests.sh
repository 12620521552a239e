#!/bin/sh
# Manila 23.0.0 (2026.2) from PyPI: on SIGTERM, manila-share abandons its running RPC requests and exits with code 0.
# A request that needs 10 seconds never finishes, although `graceful_shutdown_timeout` is 60 seconds.
# Only `Service.wait` waits for requests. With native threads, the default since this release, the worker process exits as
# soon as `Service.stop` returns. With eventlet, the launcher calls `Service.wait` after `Service.stop`, so requests finish.
# Observed output:
#   eventlet: request started, request finished, exit code 0
#   default: request started, exit code 0
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid"; rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check manila==23.0.0 oslo.service==4.8.0 oslo.messaging==18.3.0 \
  cotyledon==2.2.0 eventlet==0.41.2 'sqlalchemy<2.1'
cat >manila.conf <<C
[DEFAULT]
transport_url = fake:/
share_manager = slow.Manager
state_path = $workdir
graceful_shutdown_timeout = 60
[database]
connection = sqlite:///$workdir/manila.db
[oslo_concurrency]
lock_path = $workdir
C
cat >slow.py <<'P'
import time

import oslo_messaging
from manila import context, manager, rpc


def record(event):
    with open('events', 'a') as events:
        events.write(f'{event}, ')


class Manager(manager.Manager):
    """Sends one slow request to its own service, because the fake transport works only within a process."""

    RPC_API_VERSION = '1.0'

    def __init__(self, host, service_name):
        super().__init__(host)

    def init_host_with_rpc(self):
        client = rpc.get_client(oslo_messaging.Target(topic='manila-share'))
        client.cast(context.get_admin_context(), 'work')

    def work(self, context):
        record('request started')
        time.sleep(10)
        record('request finished')
P
# Manila's migrations fail on SQLite, so the schema comes from its models.
env/bin/python -W ignore -c "import sqlalchemy, manila.db.sqlalchemy.models as models
models.BASE.metadata.create_all(sqlalchemy.create_engine('sqlite:///manila.db'))"

stop_during_request() {
  : >events
  OS_MANILA_DISABLE_EVENTLET_PATCHING=$2 PYTHONPATH=. env/bin/manila-share --config-file manila.conf >log 2>&1 &
  pid=$!
  for _ in $(seq 1200); do grep -q 'request started' events && break; sleep 0.1; done
  grep -q 'request started' events || { tail -n 20 log; exit 1; }
  kill -TERM "$pid"
  code=0; wait "$pid" || code=$?
  pid=
  # A worker that outlived its parent would finish the request in this time.
  sleep 11
  echo "$1: $(cat events)exit code $code" | tee -a results
}
stop_during_request eventlet false
stop_during_request default ''
grep -qx 'eventlet: request started, request finished, exit code 0' results
grep -qx 'default: request started, exit code 0' results
