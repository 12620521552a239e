"""Removes the rows of old deleted load balancers, as the daemon `octavia-housekeeping` does.

Usage: purge.py DAYS
"""

import datetime
import sys

from octavia.common import service
from octavia.db import api as db_api
from octavia.db import repositories

service.prepare_service()
repository = repositories.LoadBalancerRepository()
with db_api.session().begin() as session:
    expired = repository.get_all_deleted_expiring(session, datetime.timedelta(days=int(sys.argv[1])))
for lb_id in expired:
    with db_api.session().begin() as session:
        repository.delete(session, id=lb_id)
print(f"Purged {len(expired)} load balancers")
