"""Usage: default_policy.py SERVICE

Prints the default policy rules of an installed OpenStack service as JSON.
"""

import json
import sys

from oslo_policy import generator

defaults = generator.get_policies_dict([sys.argv[1]])[sys.argv[1]]
print(json.dumps({rule.name: rule.check_str or "@" for rule in defaults}))
