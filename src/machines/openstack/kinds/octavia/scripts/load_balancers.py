"""Rebuilds the OVN rows of a load balancer from Octavia's database, with the requests that created them (ADR 23).

Octavia's configuration must be loaded, and the sockets of a driver agent must exist.
"""

import copy
import datetime
import time
from typing import Any, Optional

from octavia.api.drivers import utils as driver_utils
from octavia.db import api as db_api
from octavia.db import models, repositories
from octavia_lib.api.drivers import data_models
from openstack.exceptions import NotFoundException
from oslo_log import log
from oslo_utils import timeutils
from ovn_octavia_provider.common import clients
from ovn_octavia_provider.driver import OvnProviderDriver

LOG = log.getLogger("octavia.repair")
ATTEMPTS = 3


def list_ids(status_pattern: str = "%") -> list[str]:
    """Returns the IDs of the existing load balancers whose provisioning status matches an SQL pattern."""
    status = models.LoadBalancer.provisioning_status
    with db_api.session().begin() as session:
        query = session.query(models.LoadBalancer.id).filter(status.like(status_pattern), status != "DELETED")
        return [row.id for row in query]


def load(lb_id: str) -> Any:
    """Returns a load balancer with its children, or None if it was deleted."""
    with db_api.session().begin() as session:
        return repositories.LoadBalancerRepository().get(session, id=lb_id, show_deleted=False)


def is_busy(lb: Any, seconds: int) -> bool:
    """Returns true if a change of the load balancer has started within this time, and has not finished."""
    age = timeutils.utcnow() - (lb.updated_at or lb.created_at)
    return lb.provisioning_status.startswith("PENDING") and age < datetime.timedelta(seconds=seconds)


def list_children(lb: Any) -> list[tuple[str, Any, Any]]:
    """Returns each child with its key in a status update and with its parent."""
    return [
        *(("listeners", listener, lb) for listener in lb.listeners),
        *(("pools", pool, lb) for pool in lb.pools),
        *(("members", member, pool) for pool in lb.pools for member in pool.members),
        *(("healthmonitors", pool.health_monitor, pool) for pool in lb.pools if pool.health_monitor),
    ]


def lock(lb: Any) -> bool:
    """Makes the API reject changes of the load balancer. Returns false if it has changed since it was loaded."""
    status = lb.provisioning_status
    values = {"provisioning_status": status if status.startswith("PENDING") else "PENDING_UPDATE"}
    with db_api.session().begin() as session:
        unchanged = session.query(models.LoadBalancer).filter_by(
            id=lb.id, provisioning_status=status, updated_at=lb.updated_at
        )
        return bool(unchanged.update({**values, "updated_at": timeutils.utcnow()}, synchronize_session=False))


class Repairer:
    """Runs the requests of a private driver synchronously, and keeps the load balancer locked until the last one."""

    def __init__(self) -> None:
        self.driver = OvnProviderDriver()
        self.helper = self.driver._ovn_helper
        # Stop the request thread of the helper. It is unused, and would keep this object in memory.
        self.helper.shutdown()
        self.neutron = clients.get_neutron_client()
        self.final_status: dict[str, str] = {}
        self.has_errors = False
        self.helper.add_request = self.run_request
        self.delete_port = self.helper.delete_port

    def run_request(self, request: Any) -> None:
        status = self.helper._lb_request_func_maps[request["type"]](request["info"]) or {}
        for entry in status.pop("loadbalancers", []):
            if entry.get("provisioning_status") == "ERROR":
                raise RuntimeError(f"the request {request['type']} has failed")
            self.final_status.update(entry)
        self.has_errors |= any(each.get("provisioning_status") == "ERROR" for kind in status.values() for each in kind)
        if status:
            self.helper._update_status_to_octavia(status)

    def find_rows(self, lb_id: str) -> Any:
        return self.helper.ovn_nbdb_api.db_find_rows("Load_Balancer", ("name", "=", lb_id)).execute(check_error=True)

    def has_vip_port(self, lb: Any) -> bool:
        try:
            return bool(lb.vip and lb.vip.port_id and self.neutron.get_port(lb.vip.port_id))
        except NotFoundException:
            return False

    def report(self, kind: str, object_id: str, status: str, **fields: str) -> None:
        self.helper._update_status_to_octavia({kind: [{"id": object_id, "provisioning_status": status, **fields}]})

    def delete_children(self, lb: Any) -> None:
        """Finishes the pending deletions. A member precedes its pool."""
        for kind, child, parent in reversed(list_children(lb)):
            if "PENDING_DELETE" in (each.provisioning_status for each in (child, parent, lb)):
                self.report(kind, child.id, "DELETED")

    def delete(self, lb: Any) -> None:
        self.helper.delete_port = self.delete_port
        self.driver.loadbalancer_delete(data_models.LoadBalancer(loadbalancer_id=lb.id), cascade=True)
        self.delete_children(lb)

    def rebuild(self, lb: Any) -> None:
        # The provider deletes the VIP port if a create fails. The user would lose the address and its floating IP.
        self.helper.delete_port = lambda _port_id: None
        self.delete_children(lb)
        desired = driver_utils.db_loadbalancer_to_provider_loadbalancer(load(lb.id))
        for row in self.find_rows(lb.id):
            self.helper.ovn_nbdb_api.db_destroy("Load_Balancer", row.uuid).execute(check_error=True)
        # The load balancer stays disabled until it is complete, so that no traffic reaches a disabled pool or member.
        empty = copy.copy(desired)
        empty.listeners, empty.pools, empty.admin_state_up = [], [], False
        self.driver.loadbalancer_create(empty)
        for listener in desired.listeners or []:
            self.driver.listener_create(listener)
        for pool in desired.pools or []:
            # The provider cannot add a health monitor to a disabled pool.
            is_enabled, pool.admin_state_up = pool.admin_state_up, True
            self.driver.pool_create(pool)
            for member in pool.members or []:
                self.driver.member_create(member)
            if not is_enabled:
                self.driver.pool_update(pool, data_models.Pool(pool_id=pool.pool_id, admin_state_up=False))
        for port_id in [lb.vip.port_id, *(vip.port_id for vip in lb.additional_vips)]:
            for floating_ip in self.neutron.ips(port_id=port_id):
                port = self.helper.get_lsp(port_id, lb.vip.network_id)
                self.helper.vip_port_update_handler(port, floating_ip.floating_ip_address, "sync")
        self.driver.loadbalancer_update(empty, desired)
        # Provider 8.1.0 (2025.1) computes the backends from the values before that update.
        for row in self.find_rows(lb.id):
            self.helper._execute_commands(self.helper._refresh_lb_vips(row, row.external_ids))

    def repair(self, lb: Any) -> Optional[bool]:
        """Rebuilds the load balancer or finishes its deletion. Returns false if that has failed, also in part.

        Returns None if it has changed since it was loaded. Raises an exception before any change if Neutron is down.
        """
        is_deleting = lb.provisioning_status == "PENDING_DELETE"
        has_port = self.has_vip_port(lb)
        if not lock(lb):
            return None
        if not has_port and not is_deleting:
            LOG.warning("Load balancer %s has no VIP port, so it can only be deleted", lb.id)
            self.report("loadbalancers", lb.id, "ERROR", operating_status="ERROR")
            return True
        LOG.warning("Repairing load balancer %s, whose status is %s", lb.id, lb.provisioning_status)
        for attempt in range(ATTEMPTS):
            time.sleep(5 * attempt)
            self.final_status, self.has_errors = {}, False
            try:
                (self.delete if is_deleting else self.rebuild)(lb)
            except Exception:
                LOG.exception("Cannot repair load balancer %s", lb.id)
                self.final_status = {"id": lb.id, "provisioning_status": "ERROR", "operating_status": "ERROR"}
                self.has_errors = True
            if not self.has_errors:
                break
        self.helper._update_status_to_octavia({"loadbalancers": [self.final_status]})
        return not self.has_errors
