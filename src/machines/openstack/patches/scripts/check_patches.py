"""Usage: check_patches.py PATCHES

Checks the targets of runtime patches in this image, without applying them. PATCHES is a JSON list. If a required patch
does not match, the program exits with code 65. Otherwise, the termination message lists the patches that are skipped.
"""

import importlib
import json
import os
import sys
from pathlib import Path
from typing import Any, Optional

import pods.relaxed_gc

from pods.load_patch import check_targets

REJECTED = 65


def find_mismatch(patch: Any) -> Optional[str]:
    try:
        if "onImport" in patch:
            # These services define their object classes before they import any module that uses them.
            package = patch["onImport"].split(".")[0]
            if package in ("cinder", "nova"):
                importlib.import_module(f"{package}.objects").register_all()
            importlib.import_module(patch["onImport"])
        check_targets(patch)
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None


def finish(code: int, message: str) -> None:
    Path(os.environ.get("TERMINATION_LOG", "/dev/termination-log")).write_text(message, "utf-8")
    sys.exit(code)


skipped, failed = [], []
for each in json.loads(sys.argv[1]):
    mismatch = find_mismatch(each)
    print(f"Runtime patch {each['name']}: {mismatch or 'checked'}", flush=True)
    if mismatch and each["onFailure"] == "skip":
        skipped.append(each["name"])
    elif mismatch:
        failed.append(f"{each['name']} ({mismatch[:250]})")
if failed:
    more = f" and {len(failed) - 2} more" if len(failed) > 2 else ""
    finish(REJECTED, f"does not match the runtime patch {', '.join(failed[:2])}{more}")
finish(0, " ".join(["skipped", *skipped]) if skipped else "")
