"""Usage: node_requests.py cinder|neutron CONFIG_FILE PRELOAD

Reads [roles, request, policy rule] rows from stdin. Prints as JSON whether each request may use the resource of another
project, according to the service's own middleware, database filter and policy.
"""

import importlib
import json
import sys

import webob
from oslo_config import cfg

service, config_file, preload = sys.argv[1:]
target = {"project_id": "other", "tenant_id": "other"}
if service == "neutron":
    from neutron.auth import NeutronKeystoneContext as Middleware
    from neutron.common import config

    config.register_common_config_options()
    importlib.import_module("neutron.conf.plugins.ml2.drivers.ovn.ovn_conf").register_opts()
else:
    importlib.import_module("cinder.objects").register_all()
    from cinder.api.middleware.auth import CinderKeystoneContext as Middleware
policy = importlib.import_module(f"{service}.policy")
cfg.CONF(["--config-file", config_file], project=service)
exec(preload, {})


def is_allowed(roles, line, rule):
    method, path = line.split()
    headers = {"X-Roles": roles, "X-User-Id": "user", "X-Project-Id": "service", "X-Tenant-Id": "service"}
    request = webob.Request.blank(path, method=method, headers=headers)
    request.get_response(Middleware(webob.Response()))
    context = request.environ[f"{service}.context"]
    if service == "neutron":
        return policy.check(context, rule, dict(target))
    # Cinder's queries return the rows of other projects only to an administrator.
    return context.is_admin and context.authorize(rule, target, fatal=False)


print(json.dumps([bool(is_allowed(*row)) for row in json.load(sys.stdin)]))
