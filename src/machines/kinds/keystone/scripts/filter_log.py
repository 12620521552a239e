"""Drops the warning about a world-readable key repository, which Keystone logs for every token.

Kubernetes does not allow setting the mode of a Secret volume's directory. Only Keystone's group can read the keys in it.
"""

import logging

logging.getLogger("keystone.common.fernet_utils").addFilter(lambda record: "world readable" not in str(record.msg))
