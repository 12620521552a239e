"""Connects to designate-central as `designate-manage` does, which needs neither the API nor a Keystone role."""

from typing import Any

from designate import context, rpc, utils
from designate.central import rpcapi
from designate.conf import CONF


def connect_to_central(project_id: str = "") -> tuple[Any, Any]:
    """Returns the RPC client and an administrator's context. The configuration is /etc/designate/designate.conf."""
    utils.read_config("designate", ["designate"])
    rpc.init(CONF)
    return rpcapi.CentralAPI(), context.DesignateContext.get_admin_context(project_id=project_id or None)
