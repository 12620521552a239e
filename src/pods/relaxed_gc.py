"""Makes garbage collection less frequent. Import it before OpenStack.

Collection otherwise takes a third of the time that a service needs to load and exit. It stays enabled, because a server
runs for months and a migration may process millions of rows.
"""

import atexit
import gc

gc.set_threshold(50_000)
atexit.register(gc.freeze)
