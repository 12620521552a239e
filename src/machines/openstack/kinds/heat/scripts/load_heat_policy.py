"""Loads Heat's policy before the process accepts requests."""

from heat.common import policy

policy.get_enforcer().load_rules()
