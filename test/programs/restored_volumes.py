"""Usage: restored_volumes.py PRELOAD CINDER_AUDIT NOVA_AUDIT IMPORT_COMMAND...

Migrates Cinder's database, and sends requests to its real API during a restore. Prints their results as JSON. The message
queue, Glance, Nova, libvirt and Ceph are fakes.
"""

import contextlib
import gc
import io
import json
import os
import socket
import subprocess
import sys
import uuid
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import webob
from cinder import objects

gc.disable()  # Garbage collection would slow down the imports.
objects.register_all()

from cinder import context, rpc  # noqa: E402
from cinder.api.middleware.fault import FaultWrapper  # noqa: E402
from cinder.api.v3.router import APIRouter  # noqa: E402
from cinder.common.config import CONF  # noqa: E402
from cinder.db import api as db  # noqa: E402
from cinder.db import migration  # noqa: E402

preload, cinder_audit, nova_audit, *import_command = sys.argv[1:]
CONF(["--config-file", "/etc/cinder/cinder.conf"], project="cinder")
migration.db_sync()
rpc.init(CONF)
mock.patch("cinder.rpc.get_client").start()
mock.patch("cinder.volume.rpcapi.VolumeAPI.initialize_connection", return_value={}).start()
mock.patch("cinder.backup.api.API._get_available_backup_service_host", return_value="cinder").start()
glance = mock.patch("cinder.image.glance.get_default_image_service").start()
glance().show.return_value = {"status": "active", "size": 1, "min_disk": 0}
exec(preload, {})
nova = mock.patch("cinder.compute.nova.novaclient").start()
api = FaultWrapper(APIRouter())

admin = context.get_admin_context()
OWNER = {"project_id": uuid.uuid4().hex, "user_id": uuid.uuid4().hex}
HOST = "cinder@rbd-ceph#rbd-ceph"
db.service_create(admin, {"host": "cinder@rbd-ceph", "binary": "cinder-volume", "topic": "cinder-volume"})
db.service_create(admin, {"host": "cinder@other", "binary": "cinder-volume", "topic": "cinder-volume"})
volume_type, other_type = (db.volume_type_create(admin, {"name": name})["id"] for name in ("ceph", "other"))
group_type = db.group_type_create(admin, {"name": "group"})["id"]

images = {}
sys.modules["rados"] = rados = mock.MagicMock()
sys.modules["rbd"] = rbd = mock.MagicMock()
rbd.RBD().list = lambda _: list(images)
rbd.Image = lambda _, name, read_only: contextlib.nullcontext(images[name])


def set_image(volume, gib=1, is_open=False):
    images[f"volume-{volume}"] = SimpleNamespace(
        size=lambda: gib << 30, watchers_list=lambda: [{}] * is_open, mirror_image_get_info=lambda: {"state": None}
    )


def create_volume(instance=None, **fields):
    state = {"status": "in-use" if instance else "available", "attach_status": "attached" if instance else "detached"}
    volume = db.volume_create(
        admin, {**OWNER, **state, "size": 1, "host": HOST, "volume_type_id": volume_type, **fields}
    )
    if instance:
        db.volume_attach(admin, {"volume_id": volume.id, "instance_uuid": instance, "attach_status": "attached"})
    set_image(volume.id)
    return volume.id


def send(method, path, body=None, roles=("member", "reader")):
    request = webob.Request.blank(path, method=method, headers={"OpenStack-API-Version": "volume 3.70"})
    request.environ["cinder.context"] = context.RequestContext(**OWNER, roles=list(roles))
    if body is not None:
        request.content_type, request.json = "application/json", body
    response = request.get_response(api)
    return "accepted" if response.status_int < 300 else "locked" if "is locked" in response.text else response.text


ADMIN = ("admin", "member", "reader")


def act(volume, action, body=None, **options):
    return send("POST", f"/volumes/{volume}/action", {action: body or {}}, **options)


def delete(volume):
    return send("DELETE", f"/volumes/{volume}")


def attach(volume, instance):
    return send("POST", "/attachments", {"attachment": {"volume_uuid": volume, "instance_uuid": instance}})


def revert(volume):
    fields = {**OWNER, "volume_id": volume, "status": "available", "volume_size": 1, "volume_type_id": volume_type}
    return act(volume, "revert", {"snapshot_id": db.snapshot_create(admin, fields).id})


def restore_backup(volume):
    backup = db.backup_create(admin, {**OWNER, "volume_id": volume, "status": "available", "size": 1})
    return send("POST", f"/backups/{backup.id}/restore", {"restore": {"volume_id": volume}})


def delete_group(volume):
    group = db.group_create(admin, {**OWNER, "host": HOST, "status": "available", "group_type_id": group_type})
    db.volume_update(admin, volume, {"group_id": group.id})
    return send("POST", f"/groups/{group.id}/action", {"delete": {"delete-volumes": True}})


def reset_and_delete(volume):
    act(volume, "os-reset_status", {"status": "error"}, roles=ADMIN)
    result = delete(volume)
    if result == "locked":
        act(volume, "os-reset_status", {"status": "available"}, roles=ADMIN)
    return result


def delete_with_instance(volume, locked_reason):
    """Sends the requests of Nova for a volume with `delete_on_termination`."""
    nova().servers.get.return_value.locked_reason = locked_reason
    for attachment in db.volume_attachment_get_all_by_volume_id(admin, volume):
        if (result := send("DELETE", f"/attachments/{attachment.id}")) != "accepted":
            return result
    return delete(volume)


def audit_nova(is_reachable=True):
    """Runs Nova's audit with an empty database and one stopped domain. Returns its termination message."""
    sys.modules["libvirt"] = libvirt = mock.MagicMock(libvirtError=OSError)
    domain = mock.Mock(**{"UUIDString.return_value": instance, "isActive.return_value": False})
    domain.info.return_value = (5, 1024, 0, 1, 0)
    disks = "".join(f"<disk><serial>{each}</serial></disk>" for each in domain_volumes)
    domain.XMLDesc.return_value = (
        f"<domain><!-- openstack.org/xmlns/libvirt/nova --><devices>{disks}</devices></domain>"
    )
    libvirt.openReadOnly().__enter__().listAllDomains.return_value = [domain]
    libvirt.openReadOnly.side_effect = None if is_reachable else OSError
    with (
        mock.patch.dict(os.environ, AUDIT=json.dumps({**audit_settings, "nodes": {"node": "127.0.0.1"}, "pki": ""})),
        mock.patch.object(socket, "create_connection"),
        mock.patch("sqlalchemy.create_engine"),
        mock.patch("time.sleep"),
        contextlib.redirect_stdout(io.StringIO()),
    ):
        exec(nova_audit, {})
    return json.loads(Path(os.environ["TERMINATION_LOG"]).read_bytes())["params"]


def audit(nova_output=None):
    listed = nova_output["volumes"] if nova_output else []
    nova_volumes = listed if listed == "unknown" else ",".join(listed)
    os.environ["AUDIT"] = json.dumps({**audit_settings, "novaVolumes": nova_volumes})
    names = {volume: name for name, volume in volumes.items()}
    with contextlib.redirect_stdout(io.StringIO()) as output, mock.patch("time.sleep"):
        try:
            exec(cinder_audit, {})
        except SystemExit as error:
            return error.code
    differences = map(json.loads, output.getvalue().splitlines())
    return sorted(f"{each['difference']} {names[each['id']]}" for each in differences)


audit_settings = json.loads(os.environ["AUDIT"])
instance = str(uuid.uuid4())
requests = {
    "delete": delete,
    "force delete": lambda volume: act(volume, "os-force_delete", roles=ADMIN),
    "reset and delete": reset_and_delete,
    "unmanage": lambda volume: act(volume, "os-unmanage", roles=ADMIN),
    "delete group": delete_group,
    "attach": lambda volume: attach(volume, instance),
    "reserve": lambda volume: act(volume, "os-reserve"),
    "connect": lambda volume: act(volume, "os-initialize_connection", {"connector": {"host": "node"}}),
    "extend": lambda volume: act(volume, "os-extend", {"new_size": 2}),
    "retype": lambda volume: act(volume, "os-retype", {"new_type": other_type}),
    "migrate": lambda volume: act(volume, "os-migrate_volume", {"host": "cinder@other#other"}, roles=ADMIN),
    "reimage": lambda volume: act(volume, "os-reimage", {"image_id": instance}),
    "revert": revert,
    "restore backup": restore_backup,
}
volumes = {name: create_volume() for name in (*requests, "extended", "used", "deleted", "stopped")}
domain_volumes = [volumes["stopped"]]
volumes |= {name: create_volume(instance) for name in ("confirmed", "reattached", "migrated")}
volumes["interrupted"] = create_volume(status="error")
set_image(volumes["extended"], gib=3)
set_image(volumes["migrated"], gib=3, is_open=True)
for name in ("used", "confirmed", "reattached"):
    set_image(volumes[name], is_open=True)
del images[f"volume-{volumes['deleted']}"]


def send_all():
    return {name: request(volumes[name]) for name, request in requests.items()}


subprocess.run(import_command, check=True)
results = {"imported": send_all(), "newVolume": delete(create_volume())}
images.popitem()  # cinder-volume deletes the image of the new volume.
rados.Rados.side_effect = TimeoutError("Ceph is unreachable")
results["withoutCeph"] = [audit(), delete(volumes["delete"])]
rados.Rados.side_effect = None
output = audit_nova(is_reachable=False)
results["withoutNode"] = [output, "unchecked stopped" in audit(output), delete(volumes["stopped"])]
results["novaOutput"] = audit_nova()
results["differences"] = audit(results["novaOutput"])
results["matching"] = send_all()
results["outdated"] = {
    name: delete(volumes[name]) for name in ("extended", "used", "interrupted", "deleted", "stopped")
}
results["extensions"] = [act(volumes["extended"], "os-extend", {"new_size": size}) for size in (2, 3)]
results["attachments"] = [attach(volumes["migrated"], each) for each in (str(uuid.uuid4()), instance)]
results["withInstance"] = {
    "confirmed": delete_with_instance(volumes["confirmed"], None),
    "reattached": delete_with_instance(volumes["reattached"], json.load(sys.stdin)["lockReason"]),
}
# cinder-volume completes the extension.
db.volume_update(admin, volumes["extended"], {"size": 3, "status": "available"})
act(volumes["interrupted"], "os-reset_status", {"status": "available"}, roles=ADMIN)
set_image(volumes["used"])
domain_volumes.clear()
audit(audit_nova())
results["repaired"] = {
    name: delete(volumes[name]) for name in ("extended", "used", "interrupted", "reattached", "stopped")
}
print(json.dumps(results))
