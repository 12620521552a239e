"""Usage: update_pool.py POOL_JSON

Writes Designate's default pool, and updates the zones whose NS records differ from it.

`designate-manage pool update` is unsuitable. It changes the serial number of every zone and overwrites the primary
servers of secondary zones. Before 2026.2, it also fails to remove a name server from a pool with a catalog zone.
"""

import json
import sys

from designate import objects, policy, storage
from designate.objects.adapters import DesignateAdapter

from central_client import connect_to_central

central, admin = connect_to_central()
policy.init()
admin = admin.elevated(all_tenants=True, edit_managed_records=True)
database = storage.get_storage()

pool = DesignateAdapter.parse("YAML", json.loads(sys.argv[1]), database.find_pool(admin, {"name": "default"}))
database.update_pool(admin, pool)
print("Updated the pool")

hostnames = {record.hostname for record in pool.ns_records}
for zone in database.find_zones(admin, {"pool_id": pool.id, "type": "PRIMARY", "action": "!DELETE"}):
    recordset = database.find_recordset(admin, {"zone_id": zone.id, "name": zone.name, "type": "NS"})
    if {record.data for record in recordset.records} != hostnames:
        kept = {record.data: record for record in recordset.records}
        records = [kept.get(name) or objects.Record(data=name, managed=True) for name in hostnames]
        recordset.records = objects.RecordList(objects=records)
        central.update_recordset(admin, recordset)
        print(f"Updated the NS records of {zone.name}")
