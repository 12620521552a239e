"""Runs Cinder's patched drivers with real files and qemu-img. The patches are loaded, and the claims are in $CLAIMS_DIRECTORY.

Prints the name of each scenario that passes. `qemu-io` is the guest, and `Nova` makes the changes of libvirt.
"""

import contextlib
import os
import subprocess
import sys
import traceback
import uuid
from pathlib import Path

from cinder import objects

objects.register_all()

import cinder.backup.manager  # noqa: E402, F401
from cinder import context, exception, rpc  # noqa: E402
from cinder.backup.drivers import posix  # noqa: E402
from cinder.db import api as db_api  # noqa: E402
from cinder.privsep import sys_admin_pctxt  # noqa: E402
from cinder.volume import configuration, manager, volume_utils  # noqa: E402
from cinder.volume.drivers import nfs  # noqa: E402
from oslo_config import cfg  # noqa: E402

from claim_store import GIB, Store, StoreError, get_format  # noqa: E402

try:
    from cinder.db.sqlalchemy import api as database
    from cinder.db.sqlalchemy import models
except ImportError:
    from cinder.db import models

    database = db_api

directory = Path(os.environ["CLAIMS_DIRECTORY"])
store, backups = Store("volumes"), Store("backups")
for each in store, backups:
    each.data.mkdir(parents=True)
    each.marker.write_text(os.environ["INSTALLATION"])
(directory / "cinder.conf").write_text(
    f"""[DEFAULT]
state_path = {directory}
transport_url = fake:/
backup_posix_path = {backups.data}
backup_file_size = {32 << 20}
backup_sha_block_size_bytes = {32 << 20}
backup_compression_algorithm = zstd
[database]
connection = sqlite:///{directory}/cinder.db
sqlite_synchronous = false
"""
)
cfg.CONF(["--config-file", str(directory / "cinder.conf")], project="cinder")
rpc.init(cfg.CONF)
sys_admin_pctxt.set_client_mode(False)
models.BASE.metadata.create_all(database.get_engine())
admin = context.get_admin_context()
type_id = db_api.volume_type_create(admin, {"name": "local"})["id"]
owner = {"user_id": "user", "project_id": "project", "volume_type_id": type_id}
driver = nfs.NfsDriver(
    configuration=configuration.Configuration(manager.volume_backend_opts, "file-local"), host="cinder@file-local"
)
driver.do_setup(admin)


def run(*command):
    return subprocess.run([*map(str, command)], check=True, capture_output=True, text=True).stdout


class Nova:
    """The guest is stopped unless `is_running` is set."""

    is_running = fails = False

    def create_volume_snapshot(self, _, volume_id, info):
        if self.fails:
            raise exception.CinderException("Nova is unavailable")
        db_api.snapshot_update(admin, info["snapshot_id"], {"progress": "90%"})

    def delete_volume_snapshot(self, _, snapshot_id, info):
        volume = objects.Volume.get_by_id(admin, info["volume_id"])
        file, target = (info[key] and store.data / info[key] for key in ("file_to_merge", "merge_target_file"))
        if self.is_running and target:
            [above] = [p for p in store.data.glob(f"{volume.name}.*-*") if driver.find_backing(volume, p) == file]
            run("qemu-img", "commit", "-f", "qcow2", "-d", file)
            run("qemu-img", "rebase", "-f", "qcow2", "-u", "-b", target.name, "-F", get_format(target), above)
        elif self.is_running:
            backing = ("-b", file.name, "-F", get_format(file)) if file else ("-b", "")
            run("qemu-img", "rebase", "-f", "qcow2", *backing, driver.get_active(volume))
        db_api.snapshot_update(admin, snapshot_id, {"progress": "90%"})


nova = driver._nova = Nova()


def new_volume(create=driver.create_volume, *source, size=1, attach_status="detached"):
    volume = objects.Volume(admin, size=size, status="available", attach_status=attach_status, **owner)
    volume.create()
    volume.update(create(volume, *source))
    volume.save()
    return volume


def take_snapshot(volume):
    snapshot = objects.Snapshot(admin, volume_id=volume.id, volume_size=volume.size, status="creating", **owner)
    snapshot.create()
    driver.create_snapshot(snapshot)
    return snapshot


def delete_snapshot(snapshot):
    db_api.snapshot_update(admin, snapshot.id, {"status": "deleting", "progress": "0%"})
    driver.delete_snapshot(snapshot)


def guest_command(volume, *commands):
    data = driver.initialize_connection(volume, {})["data"]
    return [
        "qemu-io",
        "-f",
        data["format"],
        *(word for each in commands for word in ("-c", each)),
        store.data / data["name"],
    ]


def write(volume, byte):
    """Overwrites the first block, and adds a block that later writes leave unchanged."""
    run(*guest_command(volume, f"write -P {byte} 0 64k", f"write -P {byte} {byte}M 64k"))


def expect_content(volume, byte, *earlier):
    reads = [f"read -P {byte} 0 64k", *(f"read -P {each} {each}M 64k" for each in (byte, *earlier))]
    run(*guest_command(volume, *reads, f"read {volume.size * GIB - 512} 512"))


def expect_snapshot(snapshot, byte, size=1):
    copy = new_volume(driver.create_volume_from_snapshot, snapshot, size=size)
    expect_content(copy, byte)
    driver.delete_volume(copy)


@contextlib.contextmanager
def refused(error):
    with contextlib.suppress(error):
        yield
        raise AssertionError("The request has succeeded")


@contextlib.contextmanager
def open_as_backup_service(volume, mode):
    connection = driver.initialize_connection(volume, {})
    connector = volume_utils.brick_get_connector("nfs", conn=connection)
    device = connector.connect_volume(connection["data"])
    with open(device["path"], mode) as file:
        yield file
    connector.disconnect_volume(connection["data"], device, force=True)


def delete_snapshots(attach_status):
    volume = new_volume(attach_status=attach_status)
    snapshots = []
    for byte in 1, 2, 3:
        write(volume, byte)
        snapshots.append(take_snapshot(volume))
    write(volume, 4)
    delete_snapshot(snapshots[2])
    delete_snapshot(snapshots[0])
    expect_snapshot(snapshots[1], 2)
    delete_snapshot(snapshots[1])
    expect_content(volume, 4, 1, 2, 3)
    assert len(store.measure_files()) == 1
    driver.delete_volume(volume)


def detached_snapshots():
    delete_snapshots("detached")


def stopped_guest_snapshots():
    delete_snapshots("attached")


def running_guest_snapshots():
    nova.is_running = True
    delete_snapshots("attached")


def clone_and_extend_attached():
    volume = new_volume(attach_status="attached")
    write(volume, 1)
    clone = new_volume(driver.create_cloned_volume, volume, size=2)
    expect_content(clone, 1)
    assert not objects.SnapshotList.get_all_for_volume(admin, volume.id)
    driver.extend_volume(volume, 2)
    volume.size = 2
    expect_content(volume, 1)


def failed_snapshot():
    volume, nova.fails = new_volume(attach_status="attached"), True
    with refused(exception.CinderException):
        take_snapshot(volume)
    assert [*store.measure_files()] == [f"data/{driver.get_active(volume).name}"] == [f"data/{volume.name}"]


def image_stored_by_guest():
    volume, image = new_volume(), directory / "image.qcow2"
    run("qemu-img", "create", "-f", "qcow2", image, "1M")
    with (store.data / volume.name).open("r+b") as file:
        file.write(image.read_bytes())
    copy = new_volume(driver.create_volume_from_snapshot, take_snapshot(volume))
    assert driver.initialize_connection(copy, {})["data"]["format"] == "raw"
    with (store.data / copy.name).open("rb") as file:
        assert file.read(image.stat().st_size) == image.read_bytes()


def backup_restore_and_revert():
    volume = new_volume()
    write(volume, 1)
    snapshot = take_snapshot(volume)
    write(volume, 2)
    backup = objects.Backup(
        admin, volume_id=volume.id, size=1, status="creating", container="chosen", user_id="user", project_id="project"
    )
    backup.create()
    service = posix.PosixBackupDriver(admin)
    with open_as_backup_service(volume, "rb") as file:
        service.backup(backup, file, backup_metadata=False)
    assert backup.container.endswith(backup.id)
    write(volume, 3)
    backup.status = "restoring"
    backup.save()
    for target in volume, new_volume(size=2):
        with open_as_backup_service(target, "wb") as file:
            service.restore(backup, target.id, file, True)
        expect_content(target, 2, 1)
    driver.revert_to_snapshot(admin, volume, snapshot)
    expect_content(volume, 1)
    service.delete_backup(backup)
    assert not [path for path in backups.data.rglob("*") if path.is_file()]


def full_claims():
    volume = new_volume(size=3)
    assert driver.get_volume_stats(refresh=True)["free_capacity_gb"] == 2
    for request in lambda: new_volume(size=3), lambda: take_snapshot(volume), lambda: driver.extend_volume(volume, 6):
        with refused(StoreError):
            request()
    assert [*store.measure_files()] == [f"data/{volume.name}"]
    with refused(StoreError), posix.PosixBackupDriver(admin).get_object_writer(".", "object") as writer:
        writer.write(bytes(backups.size + 1))


def volume_in_use():
    volume = new_volume()
    with subprocess.Popen(guest_command(volume), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as guest:
        guest.stdout.read(1)
        with refused(exception.VolumeIsBusy):
            driver.delete_volume(volume)


def missing_directory():
    volume = new_volume()
    hidden = store.root.rename(directory / uuid.uuid4().hex)
    for request in new_volume, lambda: driver.delete_volume(volume), lambda: driver.initialize_connection(volume, {}):
        with refused(StoreError):
            request()
    assert driver.get_volume_stats(refresh=True)["free_capacity_gb"] == 0 and not store.root.exists()
    hidden.rename(store.root)


for scenario in sys.argv[1:]:
    nova.is_running = nova.fails = False
    try:
        globals()[scenario]()
        print(scenario, flush=True)
    except Exception as error:
        traceback.print_exc()
        print(getattr(error, "stderr", ""), getattr(error, "stdout", ""), file=sys.stderr)
    for path in store.data.iterdir():
        path.unlink()
