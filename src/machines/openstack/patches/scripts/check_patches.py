"""Usage: check_patches.py PATCHES

Checks the targets of runtime patches in this image, without applying them. PATCHES is a JSON list. If a required patch
does not match, the program rejects the image. Otherwise, its result lists the patches that are skipped.
"""

import importlib
import json
import sys
from typing import Any, Optional

import pods.relaxed_gc

from pods.load_patch import check_targets
from pods.result import exit_with_problem, report_success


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
    exit_with_problem("rejected", "badImage", f"does not match the runtime patch {', '.join(failed[:2])}{more}")
if skipped:
    report_success(skipped=skipped)
