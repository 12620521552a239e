"""Usage: barbican_roles.py CONFIG_FILE

Prints as JSON the roles that may store, read and delete the keys of their project. Reads policy overrides from stdin.
"""

import json
import sys

from barbican.common import config, policy
from oslo_policy.policy import Rules

config.CONF(["--config-file", sys.argv[1]])
enforcer = policy.get_enforcer()
enforcer.set_rules(Rules.from_dict(json.load(sys.stdin)), overwrite=False)
target = {
    "enforce_new_defaults": config.CONF.oslo_policy.enforce_new_defaults,
    "target.order.project_id": "project",
    "target.secret.project_id": "project",
    "target.secret.read_project_access": True,
}


def can_use_keys(role):
    rules = ["secrets:post", "secret:decrypt", "secret:delete", "orders:post", "order:get"]
    return all(enforcer.enforce(rule, target, {"roles": [role], "project_id": "project"}) for rule in rules)


print(json.dumps([role for role in ("creator", "member", "reader") if can_use_keys(role)]))
