"""Marks an external store as used by $INSTALLATION. `storeOwnerEnv` sets the environment variables."""

import os
from collections.abc import Callable
from typing import Optional

from pods.result import CheckError


def claim_store(store: str, owner: Optional[str], write_owner: Callable[[str], object]) -> None:
    """`owner` is the current marker. Raises CheckError, and writes nothing, if it names another installation."""
    if owner == os.environ["INSTALLATION"]:
        return
    if owner and owner not in os.getenv("TAKE_OVER_FROM", "").split(","):
        raise CheckError("storeInUse", f"The {store} belongs to the installation {owner}", owner=owner[:64])
    write_owner(os.environ["INSTALLATION"])
