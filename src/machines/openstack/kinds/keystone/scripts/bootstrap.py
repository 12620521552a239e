"""Runs `keystone-manage bootstrap`, creates the `service` project and updates endpoints whose URL has changed.

Usage: bootstrap.py KEYSTONE_MANAGE_COMMAND...

The admin password, the region and the URLs are in the OS_BOOTSTRAP_* variables, which keystone-manage also reads.
"""

import os
import subprocess
import sys

from pods.keystone_client import POLICY_EXEMPTIONS, WITHOUT_POLICIES_ENV, Keystone

os.environ.update(WITHOUT_POLICIES_ENV)
url, region = os.environ["OS_BOOTSTRAP_INTERNAL_URL"], os.environ["OS_BOOTSTRAP_REGION_ID"]
admin = ["--bootstrap-username", "admin", "--bootstrap-project-name", "admin", "--bootstrap-role-name", "admin"]
# The status quotes the end of the log, where a traceback of this script would replace the error of keystone-manage.
if exit_code := subprocess.call([*sys.argv[1:], "bootstrap", *admin, "--bootstrap-service-name", "keystone"]):
    sys.exit(exit_code if exit_code > 0 else f"keystone-manage was killed by signal {-exit_code}")

keystone = Keystone(url, os.environ["OS_BOOTSTRAP_PASSWORD"])
keystone.ensure("user", "name=admin&domain_id=default", {"options": POLICY_EXEMPTIONS})
description = "Users of the OpenStack services"
keystone.ensure(
    "project", "name=service&domain_id=default", {"name": "service", "domain_id": "default", "description": description}
)
service = keystone.find_one("service", "type=identity")
if service is None:
    sys.exit("keystone-manage bootstrap succeeded, but the catalog has no service of type identity")
keystone.ensure_endpoints(service["id"], region, {"internal": url, "public": os.environ["OS_BOOTSTRAP_PUBLIC_URL"]})
