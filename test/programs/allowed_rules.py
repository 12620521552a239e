"""Usage: allowed_rules.py SERVICE CREDENTIALS

CREDENTIALS is a JSON list. For each item, prints the API rules that allow access to an object of another project. The
rules are the service's defaults and the files in /etc/SERVICE.
"""

import json
import sys

from oslo_config import cfg
from oslo_policy import generator, policy

service = sys.argv[1]
defaults = list(generator.get_policies_dict([service])[service])
conf = cfg.ConfigOpts()
conf([], project=service, default_config_files=[])
enforcer = policy.Enforcer(conf)
enforcer.register_defaults(defaults)
names = [rule.name for rule in defaults if getattr(rule, "operations", None)]
target = dict.fromkeys(["project_id", "tenant_id", "user_id", "owner"], "other")


def list_allowed(credentials: dict[str, object]) -> list[str]:
    own = {"project_id": "own", "user_id": "own", **credentials}
    return sorted(name for name in names if enforcer.enforce(name, target, own))


print(json.dumps([list_allowed(each) for each in json.loads(sys.argv[2])]))
