"""Loads Keystone's policy before the process accepts requests."""

from keystone.common.rbac_enforcer.enforcer import RBACEnforcer

enforcer = RBACEnforcer()._enforcer
enforcer.suppress_deprecation_warnings = True
enforcer.load_rules()
