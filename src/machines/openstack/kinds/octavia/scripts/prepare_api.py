"""Checks the provider and loads the policy before the process accepts requests."""

from octavia.common import policy
from oslo_config import cfg

# Octavia removes a provider that fails to load, and then rejects every load balancer while its health check passes.
if "ovn" not in cfg.CONF.api_settings.enabled_provider_drivers:
    raise RuntimeError("The OVN provider failed to load. See the previous error")

policy.get_enforcer().load_rules()
