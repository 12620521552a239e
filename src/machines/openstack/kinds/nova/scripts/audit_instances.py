"""Compares Nova's instances with the libvirt domains of all compute nodes.

`settings["nodes"]` maps each node's name to its address. `settings["pki"]` is the directory of the client certificate.
"""

import re
import socket
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple, Optional
from xml.etree import ElementTree

import libvirt

from pods.audit import Difference, query, report, settings
from pods.restore_lock import is_restore_lock, matches_domain

INSTANCES = """SELECT i.uuid, i.host, i.vm_state, i.task_state, i.launched_at, i.vcpus, i.memory_mb, i.locked_by, m.value
  FROM instances i LEFT JOIN instance_system_metadata m
  ON m.instance_uuid = i.uuid AND m.key = 'locked_reason' AND m.deleted = 0 WHERE i.deleted = 0"""
ATTACHMENTS = "SELECT instance_uuid, volume_id FROM block_device_mapping WHERE deleted = 0 AND volume_id IS NOT NULL"
UNDO = "To keep it as it is, undo the restore."
# A termination message has at most 4096 bytes.
MAX_LISTED_VOLUMES = 256


class Domain(NamedTuple):
    uuid: str
    state: str
    size: tuple[int, int]
    volumes: set[str]


def read_domain(domain: Any) -> Optional[Domain]:
    """Returns None for a domain that Nova did not create."""
    text = domain.XMLDesc()
    state, memory_kib, _, vcpus, _ = domain.info()
    name = "paused" if state == libvirt.VIR_DOMAIN_PAUSED else "running" if domain.isActive() else "stopped"
    volumes = {serial.text or "" for serial in ElementTree.fromstring(text).findall("devices/disk/serial")}
    is_instance = "openstack.org/xmlns/libvirt/nova" in text
    return Domain(domain.UUIDString(), name, (vcpus, memory_kib // 1024), volumes) if is_instance else None


def list_domains(address: str) -> Optional[list[Domain]]:
    """Returns None if the node does not respond."""
    try:
        # libvirt has no timeout for the connection.
        socket.create_connection((address, 16514), timeout=10).close()
        host = f"[{address}]" if ":" in address else address
        with libvirt.openReadOnly(f"qemu+tls://{host}/system?pkipath={settings['pki']}") as connection:
            return [domain for each in connection.listAllDomains() if (domain := read_domain(each))]
    except (OSError, libvirt.libvirtError):
        return None


def remove_domain(uuid: str, node: str) -> str:
    return f"run `virsh destroy {uuid}` and `virsh undefine --nvram {uuid}` in the libvirt Pod of {node}"


def compare_domain(instance: Any, domain: Domain) -> Iterator[Difference]:
    uuid = instance.uuid
    if is_restore_lock(instance.locked_by, instance.value) and not matches_domain(instance, domain.state):
        recorded = instance.vm_state + (f" and {instance.task_state}" if instance.task_state else "")
        remedy = (
            f"Run `openstack server set --state active {uuid}`"
            + {
                "running": ".",
                "paused": f", and `virsh resume {uuid}` in the libvirt Pod of {instance.host}.",
                "stopped": f", and then `openstack server stop {uuid}`.",
            }[domain.state]
        )
        yield Difference("instance", uuid, "changed", f"It is {domain.state}, but recorded as {recorded}.", remedy)
    if domain.size != (instance.vcpus, instance.memory_mb):
        detail = "It has {} vCPUs and {} MiB, but is recorded with {} and {}."
        remedy = "Resize it to the flavor that it uses. Until then, a hard reboot returns it to the recorded size."
        yield Difference("instance", uuid, "resized", detail.format(*domain.size, *instance[5:7]), remedy)


def compare_volumes(domain: Domain, recorded: set[str]) -> Iterator[Difference]:
    for volume in domain.volumes - recorded:
        detail = f"Instance {domain.uuid} uses it, but the attachment is not recorded."
        remedy = "Unmount it, and hard reboot or remove the instance."
        yield Difference("volume", volume, "moved", detail, remedy)
    for volume in recorded - domain.volumes:
        detail = f"It is recorded as attached to instance {domain.uuid}, which does not use it."
        remedy = f"Run `openstack server remove volume {domain.uuid} {volume}` before the instance restarts."
        yield Difference("volume", volume, "moved", detail, remedy)


def compare_location(instance: Any, domains: dict[str, Domain]) -> Iterator[Difference]:
    uuid, host = instance.uuid, instance.host
    for node in domains.keys() - {host}:
        if host in domains:
            detail = f"It is {domains[host].state} on its recorded host {host}, and {domains[node].state} on {node}."
            remedy = f"If the domain on {host} is the current one, {remove_domain(uuid, node)}. {UNDO}"
            yield Difference("instance", uuid, "duplicated", detail, remedy)
        else:
            detail = (
                f"It is {domains[node].state} on {node}, but recorded on {host or 'no host'}, so it has no network."
            )
            remedy = (
                f"Shut down the guest, and {remove_domain(uuid, node)}. Copy any local disks to the recorded host. "
                f"Only then run `openstack server reboot --hard {uuid}`, or unshelve it. {UNDO}"
            )
            yield Difference("instance", uuid, "moved", detail, remedy)


def describe_absence(instance: Any, is_search_complete: bool) -> Iterator[Difference]:
    """Reports an instance that no checked node has."""
    uuid, is_locked = instance.uuid, is_restore_lock(instance.locked_by, instance.value)
    if (instance.host is None and not is_locked) or matches_domain(instance, None):
        return
    if not is_search_complete:
        remedy = "Do not start, unlock or delete it until the audit has checked every node."
        yield Difference("instance", uuid, "unchecked", "No checked node has it, but an unchecked node may.", remedy)
    elif instance.host is None:
        detail = "It is shelved, and no node has it. The restore has locked it, because no node can confirm it."
        yield Difference("instance", uuid, "locked", detail, f"Run `openstack server unlock {uuid}`.")
    else:
        remedy = (
            f"If it was deleted after the backup, its data is lost: run `openstack server delete {uuid}`. "
            f"If its disks still exist, run `openstack server reboot --hard {uuid}`."
        )
        yield Difference("instance", uuid, "missing", f"It is recorded on {instance.host}, but no node has it.", remedy)


def find_differences() -> Iterator[Difference]:
    with ThreadPoolExecutor(16) as pool:
        nodes = dict(zip(settings["nodes"], pool.map(list_domains, settings["nodes"].values())))
    instances = {each.uuid: each for each in query(INSTANCES)}
    volumes = defaultdict(set)
    domains: dict[str, dict[str, Domain]] = defaultdict(dict)
    for uuid, volume in query(ATTACHMENTS):
        volumes[uuid].add(volume)
    for node, listed in nodes.items():
        for domain in listed or ():
            domains[domain.uuid][node] = domain
            if domain.uuid not in instances:
                remedy = f"Copy its data if you need it, and {remove_domain(domain.uuid, node)}. {UNDO}"
                detail = f"It is {domain.state} on {node}, but not recorded, so it has no network."
                yield Difference("instance", domain.uuid, "orphaned", detail, remedy)
                yield from compare_volumes(domain, set())
    unchecked = {
        node for node in {*nodes, *(each.host for each in instances.values())} if node and nodes.get(node) is None
    }
    for uuid, instance in instances.items():
        is_changing = instance.task_state is not None or instance.vm_state in ("building", "resized")
        if is_changing and not is_restore_lock(instance.locked_by, instance.value):
            continue
        if not domains[uuid] and instance.host not in unchecked:
            yield from describe_absence(instance, not unchecked)
        yield from compare_location(instance, domains[uuid])
        for node, domain in domains[uuid].items():
            yield from compare_volumes(domain, volumes[uuid])
            if node == instance.host:
                yield from compare_domain(instance, domain)
    for node in unchecked:
        remedy = "Start its libvirt Pod. If the node is gone, unlock its instances, and evacuate or delete them."
        yield Difference("node", node, "unchecked", "libvirt does not respond on port 16514.", remedy)


def list_volumes(differences: list[Difference]) -> object:
    """Tells the audit of Cinder which volumes must stay locked, by the first eight digits of their IDs."""
    prefixes = {each.id[:8] for each in differences if each.type == "volume" and re.match("[0-9a-f]{8}", each.id)}
    if len(prefixes) > MAX_LISTED_VOLUMES or any(each.type == "node" for each in differences):
        return "unknown"
    return sorted(prefixes)


libvirt.registerErrorHandler(lambda *_: None, None)
report(find_differences, list_volumes)
