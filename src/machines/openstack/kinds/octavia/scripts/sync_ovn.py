"""Rebuilds the load balancers that are missing from OVN or have an error. It does not change the others.

Reports `isIncomplete` if a load balancer cannot be rebuilt.
"""

import multiprocessing
import time
from typing import Any

from octavia.api.drivers.driver_agent import driver_listener
from octavia.common import service

from load_balancers import LOG, Repairer, is_busy, list_children, list_ids, load
from pods.result import report_success

# The API runs at the same time. A change that is still pending after this time counts as interrupted.
CHANGE_SECONDS = 60


def is_intact(lb: Any) -> bool:
    objects = [lb, *(child for _, child, _ in list_children(lb))]
    return all(each.provisioning_status == "ACTIVE" for each in objects) and bool(repairer.find_rows(lb.id))


def sync(lb_id: str) -> bool:
    while (lb := load(lb_id)) and not is_intact(lb):
        if not is_busy(lb, CHANGE_SECONDS) and (is_repaired := repairer.repair(lb)) is not None:
            return is_repaired
        time.sleep(1)
    return True


service.prepare_service()
# The provider reaches the database through these servers of the driver agent. They fork before any connection exists.
processes = multiprocessing.get_context("fork")
never = processes.Event()
for server in (driver_listener.status_listener, driver_listener.stats_listener, driver_listener.get_listener):
    processes.Process(target=server, args=[never], daemon=True).start()

repairer = Repairer()
if failed := [lb_id for lb_id in list_ids() if not sync(lb_id)]:
    LOG.error("These load balancers are incomplete: %s", " ".join(failed))
    report_success(isIncomplete=True)
