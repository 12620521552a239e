"""Usage: cinder_node_requests.py CONFIG_FILE PRELOAD

Reads [[roles, domain, project], request, policy rule] rows from stdin. Prints as JSON whether each request may use the
volume of another project, according to Cinder's middleware, database filter and policy, and the logged elevations.
"""

import importlib
import json
import logging.handlers
import sys

import webob
from oslo_config import cfg

config_file, preload = sys.argv[1:]
importlib.import_module("cinder.objects").register_all()
middleware = importlib.import_module("cinder.api.middleware.auth").CinderKeystoneContext(webob.Response())
cfg.CONF(["--config-file", config_file], project="cinder")
exec(preload, {})
log = logging.handlers.BufferingHandler(1000)
logging.getLogger("cinder.node_requests").addHandler(log)
logging.getLogger().setLevel(logging.INFO)


def is_allowed(token, line, rule):
    method, path = line.split()
    headers = dict(zip(["X-Roles", "X-Project-Domain-Id", "X-Project-Name"], token))
    request = webob.Request.blank(path, method=method, headers={**headers, "X-User-Id": "user", "X-Project-Id": "own"})
    request.get_response(middleware)
    context = request.environ["cinder.context"]
    # Cinder's queries return the rows of other projects only to an administrator.
    return context.is_admin and context.authorize(rule, {"project_id": "other"}, fatal=False)


allowed = [bool(is_allowed(*row)) for row in json.load(sys.stdin)]
print(json.dumps({"allowed": allowed, "logged": [record.getMessage() for record in log.buffer]}))
