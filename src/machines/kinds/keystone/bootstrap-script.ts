import { kollaVenvBinary, withRelaxedPythonGc } from '../../openstack/service-container.ts';
import { keystoneClientPrelude } from '../../openstack/keystone-client-script.ts';

/**
 * Python script that runs `keystone-manage bootstrap`, creates the `service` project and updates endpoints whose URL
 * has changed. The admin password is passed in the environment, never as an argument.
 */
export const keystoneBootstrapScript = `${keystoneClientPrelude}

import os
import subprocess

url = os.environ["OS_BOOTSTRAP_INTERNAL_URL"]
region = os.environ["OS_BOOTSTRAP_REGION_ID"]

subprocess.run(
    [*${JSON.stringify(withRelaxedPythonGc([kollaVenvBinary('keystone-manage')]))},
     "--config-file", "/etc/keystone/keystone.conf", "bootstrap",
     "--bootstrap-username", "admin", "--bootstrap-project-name", "admin", "--bootstrap-role-name", "admin",
     "--bootstrap-service-name", "keystone"],
    check=True,
)

keystone = Keystone(url, os.environ["OS_BOOTSTRAP_PASSWORD"])
keystone.want("project", "name=service&domain_id=default", {
    "name": "service", "domain_id": "default", "description": "Users of the OpenStack services",
})
service = keystone.only("service", "type=identity")
if service is None:
    sys.exit("keystone-manage bootstrap succeeded, but the catalog has no service of type identity")
keystone.endpoints(service["id"], region, {"internal": url, "public": os.environ["OS_BOOTSTRAP_PUBLIC_URL"]})
`;
