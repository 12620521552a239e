"""Runs the Python program in the arguments in this interpreter, so that code prepended to this file applies to it."""

import runpy
import sys

del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
