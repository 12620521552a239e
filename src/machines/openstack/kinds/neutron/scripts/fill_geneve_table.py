"""Runs a schema migration, and then fills the table of Geneve network IDs if it is empty.

Usage: fill_geneve_table.py CONFIG_FILE ML2_CONFIG_FILE COMMAND...

Every Neutron process would otherwise insert all rows at its first start, each in one long transaction. Neutron still
corrects the table if the ranges change, and reports invalid ranges.
"""

import re
import subprocess
import sys

from pods.service_database import connect, read_option

BATCH_SIZE = 4096
MAX_ID = 2**24 - 1

config_file, ml2_config_file, *command = sys.argv[1:]
if code := subprocess.call(command):
    sys.exit(code)

ranges = re.findall(r"(\d+):(\d+)", read_option(ml2_config_file, "ml2_type_geneve", "vni_ranges"))
with connect(config_file) as connection:
    if connection.exec_driver_sql("SELECT 1 FROM ml2_geneve_allocations LIMIT 1").first():
        sys.exit()
    for ids in (range(int(first), int(last) + 1) for first, last in ranges if int(last) <= MAX_ID):
        for start in range(0, len(ids), BATCH_SIZE):
            rows = ",".join(f"({each}, 0)" for each in ids[start : start + BATCH_SIZE])
            connection.exec_driver_sql(f"INSERT IGNORE ml2_geneve_allocations (geneve_vni, allocated) VALUES {rows}")
