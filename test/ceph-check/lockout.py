"""Uses the modules of the recovery Job on a real Ceph cluster, and prints the observations as JSON. See lockout.test.ts."""

import json
import os
import subprocess
import sys
import tempfile
from contextlib import redirect_stdout
from pathlib import Path
from unittest.mock import Mock

OLD_HOST = "10.77.0.2"
# A guest writes the first character of each input line to its disk, and prints the outcome.
GUEST = """import rados, rbd, sys
with rados.Rados(rados_id="nova", conffile="", conf={"rados_osd_op_timeout": "60"}) as cluster:
    image = None
    for line in sys.stdin:
        try:
            image = image or rbd.Image(cluster.open_ioctx("vms"), sys.argv[1])
            image.write(line[0].encode(), 0)
            image.flush()
            print("written", flush=True)
        except (rados.Error, rbd.Error):
            print("refused", flush=True)
"""


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


def start_guest(image, prefix=("ip", "netns", "exec", "old")):
    guest = subprocess.Popen([*prefix, sys.executable, "-c", GUEST, image], stdin=-1, stdout=-1, text=True, bufsize=1)

    def write(character):
        print(character, file=guest.stdin)
        return guest.stdout.readline().strip()

    write.kill = guest.kill
    return write


def set_monitor_capabilities(capabilities):
    run("ceph", "auth", "caps", "client.nova", "mon", capabilities, "osd", "profile rbd pool=vms")
    disks.ceph.connections.clear()
    disks.lock_out.cache_clear()


def secure(image, addresses=(OLD_HOST,)):
    server = {"id": image, "image": {"id": "x"}, "os-extended-volumes:volumes_attached": [], "flavor": {}}
    return disks.secure_disks(disks.list_disks(server), list(addresses), True)


key_file = Path(tempfile.mkdtemp(), "key")
key_file.write_text(run("ceph", "auth", "get-key", "client.nova"))
user = {"user": "nova", "fsid": run("ceph", "fsid"), "monitors": ["10.77.0.1"], "keyFile": str(key_file)}
os.environ["STORAGE"] = json.dumps({"ceph": {"uuid": user}, "rbd": {"secret": "uuid", "pool": "vms"}})
sys.modules.update(keystoneauth1=Mock(), recovery_api=Mock())
import instance_disks as disks  # noqa: E402

seen = {}
with redirect_stdout(sys.stderr):
    for name in ("running", "dead", "elsewhere", "later"):
        run("rbd", "create", f"vms/{name}_disk", "--size", "4")
    running, dead, elsewhere = start_guest("running_disk"), start_guest("dead_disk"), start_guest("elsewhere_disk", ())
    seen["before"] = [running("a"), dead("a"), elsewhere("a")]
    dead.kill()

    set_monitor_capabilities("profile rbd")
    seen["withoutCapability"] = [secure("running"), secure("later"), running("b")]
    set_monitor_capabilities('profile rbd, allow command "osd blocklist"')
    seen["withWrongAddress"] = [secure("running", ["10.77.0.9"]), secure("later", ["10.77.0.9"])]
    seen["lockedOut"] = {name: secure(name) for name in ("running", "dead", "elsewhere", "later")}
    seen["expiryYear"] = int(run("ceph", "osd", "blocklist", "ls").partition(f"{OLD_HOST}:0/0 ")[2][:4])
    new = start_guest("running_disk", ())
    seen["writes"] = {"new": new("n"), "old": running("o"), "laterClient": (later := start_guest("later_disk"))("o")}
    seen["content"] = run("rbd", "export", "--no-progress", "vms/running_disk", "-")[0]
    for guest in (running, later, new, elsewhere):
        guest.kill()

    disks.ceph.admit([OLD_HOST, "10.77.0.8"])
    seen["afterRelease"] = (returned := start_guest("later_disk"))("r")
    returned.kill()
    seen["entries"] = [each for each in run("ceph", "osd", "blocklist", "ls").split() if each.endswith("/0")]
print(json.dumps(seen))
