#!/bin/sh
# Manila 22.0.2 (2026.1) from PyPI: the CephFS driver cannot take a snapshot of a share that belongs to a share group.
# It creates the subvolume in the subvolume group of the share group, but omits that group from the snapshot command.
# Ceph then searches the default group, and responds that the subvolume does not exist. Group snapshots fail in the same
# way. This script runs the real driver and records its commands, so it needs no Ceph cluster.
# Observed output:
#   fs subvolume create: subvolume share-1, group group-1
#   fs subvolume getpath: subvolume share-1, group group-1
#   fs subvolume snapshot create: subvolume share-1, group None
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check manila==22.0.2 'sqlalchemy<2.1'
env/bin/python -W ignore - <<'P' | tee results
from unittest import mock

from manila.common import config
from manila.share import configuration
from manila.share.drivers.cephfs import driver


def record(client, prefix, arguments):
    print(f"{prefix}: subvolume {arguments['sub_name']}, group {arguments.get('group_name')}")


config.CONF.set_override('driver_handles_share_servers', False)
driver.rados_command = record
driver.rados = driver.json_command = mock.Mock()
cephfs = driver.CephFSDriver(configuration=configuration.Configuration(None), private_storage=mock.Mock(**{'get.return_value': None}))
cephfs._rados_client, cephfs._volname, cephfs.protocol_helper = mock.Mock(), 'cephfs', mock.Mock()
share = {'id': 'share-1', 'share_proto': 'CEPHFS', 'size': 1, 'share_group_id': 'group-1'}
cephfs.create_share(None, share)
cephfs.create_snapshot(None, {'id': 'instance-1', 'snapshot_id': 'snapshot-1', 'share_id': share['id'], 'share': share})
P
grep -qx 'fs subvolume create: subvolume share-1, group group-1' results
grep -qx 'fs subvolume snapshot create: subvolume share-1, group None' results
