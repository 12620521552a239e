"""Compares Manila's shares and access rules with the subvolumes of the file system `settings["fileSystem"]`.

`settings["user"]` is the Ceph user.
"""

import json
import re
from collections.abc import Iterator
from typing import Any, Optional

import rados

from pods.audit import CEPH_TIMEOUTS, Difference, query, report, settings

GIB = 1 << 30
# A subvolume has the ID of its share instance as its name, unless it was imported with `share adopt`.
SHARES = """SELECT shares.id, shares.size, shares.share_group_id, instances.status,
  COALESCE(imported.value, instances.id) AS subvolume,
  COALESCE(instances.updated_at, instances.created_at) < UTC_TIMESTAMP() - INTERVAL 1 HOUR AS is_old
  FROM share_instances AS instances JOIN shares ON shares.id = instances.share_id
  LEFT JOIN drivers_private_data AS imported
    ON imported.entity_uuid = instances.id AND imported.`key` = 'subvolume_name' AND imported.deleted = 0
  WHERE instances.deleted = 'False'"""
RULES = """SELECT rules.id, rules.share_id, rules.access_to, applied.state
  FROM share_access_map AS rules
  LEFT JOIN share_instance_access_map AS applied ON applied.access_id = rules.id AND applied.deleted = 'False'
  WHERE rules.deleted = 'False'"""


def call(cluster: rados.Rados, prefix: str, group: Optional[str] = None, **arguments: str) -> Any:
    """Returns None if the group or the subvolume does not exist."""
    command = {"prefix": f"fs {prefix}", "vol_name": settings["fileSystem"], "format": "json", **arguments}
    code, output, message = cluster.mgr_command(
        json.dumps({**command, **({"group_name": group} if group else {})}), b""
    )
    if code not in (0, -2) or (code != 0 and not (group or arguments)):
        raise RuntimeError(f"ceph fs {prefix}: {message or code}")
    return json.loads(output) if code == 0 else None


def list_names(cluster: rados.Rados, prefix: str, group: Optional[str] = None) -> list[str]:
    """Omits the names that Manila has not generated."""
    return [each["name"] for each in call(cluster, prefix, group) or [] if re.fullmatch("[-0-9a-f]{36}", each["name"])]


def compare_share(cluster: rados.Rados, share: Any, rules: list[Any]) -> Iterator[Difference]:
    group = share.share_group_id
    info = call(cluster, "subvolume info", group, sub_name=share.subvolume) if share.status == "available" else {}
    if info is None:
        remedy = f"Its data is lost. Run `openstack share delete --force {share.id}`."
        yield Difference("share", share.id, "missing", f"The subvolume {share.subvolume} does not exist.", remedy)
    elif not info:
        if share.is_old and "error" not in share.status:
            remedy = (
                f"Run `openstack share set --status STATUS {share.id}`. Its owner can delete it in the status error."
            )
            yield Difference("share", share.id, "changed", f"It has had the status {share.status} for an hour.", remedy)
    else:
        if (quota := info["bytes_quota"]) != share.size * GIB:
            remedy = f"Run `openstack share resize {share.id} SIZE` with a size that holds its data."
            detail = f"It has a quota of {quota} bytes, but is recorded with {share.size} GiB."
            yield Difference("share", share.id, "resized", detail, remedy)
        yield from compare_rules(cluster, share, [rule for rule in rules if rule.share_id == share.id])


def compare_rules(cluster: rados.Rados, share: Any, rules: list[Any]) -> Iterator[Difference]:
    entries = call(cluster, "subvolume authorized_list", share.share_group_id, sub_name=share.subvolume) or []
    users = {user for entry in entries for user in entry}
    for user in users - {rule.access_to for rule in rules}:
        arguments = f"{settings['fileSystem']} {share.subvolume} {user} {share.share_group_id or ''}".strip()
        remedy = f"Create the access rule again, or run `ceph fs subvolume deauthorize {arguments}`."
        detail = f"The Ceph user {user} has access to the share without an access rule."
        yield Difference("rule", f"{share.id}/{user}", "orphaned", detail, remedy)
    for rule in rules:
        if rule.state == "active" and rule.access_to not in users:
            remedy = f"Run `openstack share access delete {share.id} {rule.id}`."
            detail = f"The Ceph user {rule.access_to} has an access rule, but no access to the share."
            yield Difference("rule", f"{share.id}/{rule.access_to}", "missing", detail, remedy)


def find_differences() -> Iterator[Difference]:
    with rados.Rados(rados_id=settings["user"], conffile=rados.Rados.DEFAULT_CONF_FILES, conf=CEPH_TIMEOUTS) as cluster:
        groups = [None, *list_names(cluster, "subvolumegroup ls")]
        subvolumes = {name: group for group in groups for name in list_names(cluster, "subvolume ls", group)}
        shares, rules = query(SHARES), query(RULES)
        for share in shares:
            yield from compare_share(cluster, share, rules)
    for name in subvolumes.keys() - {share.subvolume for share in shares}:
        arguments = f"{settings['fileSystem']} {name} {subvolumes[name] or ''}".strip()
        remedy = f"Import it with `openstack share adopt`, or delete it with `ceph fs subvolume rm {arguments}`."
        yield Difference("share", name, "orphaned", f"The subvolume {name} is not recorded.", remedy, dangerous=False)


report(find_differences)
