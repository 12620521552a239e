"""Marks an external store as used by $INSTALLATION. `storeOwnerEnv` sets the environment variables."""

import os
from collections.abc import Callable
from typing import Optional

# Ten times this number is `storeInUseExitCode` in store-owner.ts.
STORE_IN_USE = 9


def claim_store(store: str, owner: Optional[str], write_owner: Callable[[str], object]) -> Optional[str]:
    """`owner` is the current marker. Returns a message, and writes nothing, if it names another installation."""
    if owner == os.environ["INSTALLATION"]:
        return None
    if owner and owner not in os.getenv("TAKE_OVER_FROM", "").split(","):
        return f"The {store} belongs to the installation {owner}"
    write_owner(os.environ["INSTALLATION"])
    return None
