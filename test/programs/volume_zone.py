"""Usage: volume_zone.py CINDER_CONF NOVA_CONF ZONE

Requests a volume in the zone of an instance, and checks that Nova may attach it. Prints the zone of the volume as JSON.
"""

import json
import subprocess
import sys
from importlib import import_module
from unittest import mock

from oslo_config import cfg

cinder_config, nova_config, zone, *volume_zone = sys.argv[1:]

if volume_zone:
    import_module("nova.objects").register_all()
    cinder = import_module("nova.volume.cinder")
    cfg.CONF(["--config-file", nova_config])
    with mock.patch.object(cinder.az, "get_instance_availability_zone", return_value=zone):
        cinder.API().check_availability_zone(None, {"id": "1", "availability_zone": volume_zone[0]}, mock.Mock())
else:
    import_module("cinder.objects").register_all()
    import_module("cinder.volume.api")
    flow = import_module("cinder.volume.flows.api.create_volume")
    cfg.CONF(["--config-file", cinder_config])
    task = flow.ExtractVolumeRequestTask(None, {cfg.CONF.storage_availability_zone})
    (selected,), _ = task._extract_availability_zones(zone, None, None, None)
    # Nova and Cinder register conflicting options, so they cannot share a process.
    subprocess.run([sys.executable, *sys.argv, selected], check=True)
    print(json.dumps(selected))
