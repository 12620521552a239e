"""Manages the Keystone application credentials of the user $SERVICE_USER at $AUTH_URL.

Usage: application_credential.py grant|revoke

`grant` creates the credential $CREDENTIAL. `revoke` deletes all other credentials that the operator created.
"""

import os
import sys

from pods.keystone_client import Keystone, read_file
from pods.result import report_success

url, name = os.environ["AUTH_URL"], os.environ["CREDENTIAL"]
keystone = Keystone(url, read_file("/etc/catalog/service-password"), os.environ["SERVICE_USER"], "service")
path = f"/users/{keystone.session.get_user_id()}/application_credentials"
ids = {each["name"]: each["id"] for each in keystone.list_all(path)}

# Credentials without the prefix were created by an administrator.
others = [other for other in ids if other != name and other.startswith("openstack-operator-")]
if sys.argv[1] == "grant":
    keystone.ensure_application_credential(name, read_file("/etc/catalog/secret"))
    if not others:
        report_success(isOnlyCredential=True)
elif sys.argv[1] == "revoke":
    for other in others:
        keystone.request("DELETE", f"{path}/{ids[other]}")
        print("Deleted application credential", other)
else:
    sys.exit("the argument must be grant or revoke")
