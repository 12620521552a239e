"""Runs the `glance-manage … db_sync` command in the arguments, and then loads the metadata definitions.

Loading skips namespaces that already exist, so the changes of an administrator are kept. Importing Glance takes
seconds, so this script imports it once and forks one process per command.
"""

import os
import sys

import pods.relaxed_gc

from glance.cmd.manage import main

*glance_manage, sync_action = sys.argv[1:]
for action in (sync_action, "db_load_metadefs"):
    child = os.fork()
    if child == 0:
        sys.argv[:] = [*glance_manage, action]
        sys.exit(main())
    if code := os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]):
        sys.exit(code)
