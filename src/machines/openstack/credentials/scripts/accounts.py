"""Makes the credentials in clouds.yaml valid. $ACCOUNTS maps the name of each entry to an `Account` (accounts.ts)."""

import json
import os
import secrets
import sys
import time

from pods.keystone_client import Keystone, create_session, read_file

clouds = json.loads(read_file("/etc/openstack/clouds.yaml"))["clouds"]
url = os.environ["AUTH_URL"]
admin = Keystone(url, read_file("/etc/catalog/admin-password"))

for cloud, account in json.loads(os.environ["ACCOUNTS"]).items():
    auth = clouds[cloud]["auth"]
    # A password would bypass the access rules, so the user of an application credential gets one that is not stored.
    password = auth.get("password") or secrets.token_urlsafe(24)
    project = admin.ensure_project(account["project"])
    user = admin.ensure_user(account["user"], "default", password)
    for role_name in account["roles"]:
        admin.ensure("role", "name=" + role_name, {"name": role_name})
        admin.grant_role("/projects/" + project["id"], user, role_name)
    if not (user["enabled"] and project["enabled"]):
        sys.exit(f"The Keystone user {user['name']} or its project is disabled. To use the account, enable it")
    admin.ensure_password(user, password, create_session(url, user["name"], password, project["name"]))
    if "accessRules" in account:
        # A password change also revokes the tokens that Keystone issues within the same second.
        time.sleep(1)
        Keystone(url, password, user["name"], project["name"]).ensure_application_credential(
            auth["application_credential_name"], auth["application_credential_secret"], account["accessRules"]
        )
