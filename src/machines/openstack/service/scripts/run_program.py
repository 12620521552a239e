"""Usage: run_program.py PATCHES PROGRAM [ARGUMENT...]

Runs an OpenStack program in this interpreter, with runtime patches and less garbage collection.
"""

import runpy
import sys

import pods.relaxed_gc

from pods.load_patch import load_modules

_, patches, *sys.argv = sys.argv
load_modules(patches)
runpy.run_path(sys.argv[0], run_name="__main__")
