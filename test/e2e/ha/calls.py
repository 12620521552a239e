"""Makes oslo.messaging RPC calls, as Nova and Neutron components do, for the number of seconds in the first argument.
Prints the number of successful and failed calls, and the longest call duration in seconds."""

import json
import os
import sys
import time
import uuid

import oslo_messaging
from oslo_config import cfg

with open("/tmp/calls.conf", "w") as file:
    file.write("[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\nrabbit_transient_quorum_queue = true\n")
    file.write(f"ssl = true\nssl_ca_file = {os.environ['CA_FILE']}\n")
conf = cfg.CONF
conf(["--config-file", "/tmp/calls.conf"], project="calls")
transport = oslo_messaging.get_rpc_transport(conf, os.environ["TRANSPORT_URL"])
target = oslo_messaging.Target(topic=f"calls-{uuid.uuid4().hex[:8]}", server="here")


class Endpoint:
    def echo(self, context, value):
        return value


server = oslo_messaging.get_rpc_server(transport, target, [Endpoint()], executor="threading")
server.start()
client = oslo_messaging.get_rpc_client(transport, target, timeout=60)
client.call({}, "echo", value=0)
succeeded, failed, longest, deadline = 0, [], 0, time.monotonic() + float(sys.argv[1])
while time.monotonic() < deadline:
    start = time.monotonic()
    try:
        assert client.call({}, "echo", value=succeeded) == succeeded
        succeeded += 1
    except Exception as error:
        failed.append(str(error))
    longest = max(longest, time.monotonic() - start)
    time.sleep(0.05)
print(json.dumps({"succeeded": succeeded, "failed": len(failed), "longestCallSeconds": round(longest, 1)}), flush=True)
os._exit(0)
