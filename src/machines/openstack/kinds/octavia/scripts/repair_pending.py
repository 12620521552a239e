"""Finishes the changes that a killed API process has left pending. One thread in each API Pod looks for them."""

import threading
import time

import uwsgi

from load_balancers import LOG, Repairer, is_busy, list_ids, load

INTERVAL_SECONDS = 30
# A change normally takes seconds. The provider gives up an OVN transaction after three minutes.
ABANDONED_SECONDS = 300


def repair_abandoned_changes() -> None:
    while True:
        time.sleep(INTERVAL_SECONDS)
        try:
            for lb in filter(None, map(load, list_ids("PENDING%"))):
                if lb.provisioning_status.startswith("PENDING") and not is_busy(lb, ABANDONED_SECONDS):
                    Repairer().repair(lb)
        except Exception:
            LOG.exception("Cannot repair the pending load balancers")


if uwsgi.worker_id() == 1:
    threading.Thread(target=repair_abandoned_changes, daemon=True).start()
