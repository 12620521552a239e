"""Runs several `nova-manage` commands, separated by `+`, and stops at the first failure.

Importing Nova takes seconds, so this script imports it once and forks one process per command.
"""

import gc
import os
import sys

import pods.relaxed_gc

from nova.cmd.manage import main

gc.freeze()
commands: list[list[str]] = [[]]
for word in sys.argv[1:]:
    if word == "+":
        commands.append([])
    else:
        commands[-1].append(word)
for command in commands:
    child = os.fork()
    if child == 0:
        sys.argv = ["nova-manage", "--config-file", "/etc/nova/nova.conf", *command]
        sys.exit(main())
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code != 0:
        sys.exit(f"nova-manage {command[0]} {command[1]} exited with code {code}")
