"""Makes garbage collection less frequent. As the main program, it then runs the Python program in the arguments.

Collection otherwise takes a third of the time that a service needs to load and exit. It stays enabled, because a server
runs for months and a migration may process millions of rows.
"""

import atexit
import gc
import runpy
import sys

gc.set_threshold(50_000)
atexit.register(gc.freeze)
if __name__ == "__main__":
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name="__main__")
