"""Makes garbage collection less frequent. The operator prepends this file to other scripts.

Collection otherwise takes a third of the time that a service needs to load and exit. It stays enabled, because a server
runs for months and a migration may process millions of rows.
"""

import atexit
import gc

gc.set_threshold(50_000)
atexit.register(gc.freeze)
