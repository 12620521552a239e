"""Checks, applies and logs runtime patches. `RuntimePatch` in patch.ts describes the keys of a patch.

This code runs before eventlet patches the standard library, so it must not import `logging` or `threading`.
"""

import importlib
import json
import os
import re
import sys
from typing import Any


def list_used_names(code: Any) -> set[Any]:
    nested = [list_used_names(each) for each in code.co_consts if hasattr(each, "co_names")]
    return {*code.co_names, *code.co_consts}.union(*nested)


def has_target(target: str) -> bool:
    [(module, path, parameters, names)] = re.findall(r"^(\S+):([\w.]+)(\(.*\))?(?: uses (.+))?$", target)
    found: Any = importlib.import_module(module)
    for name in path.split("."):
        if not hasattr(found, name):
            return False
        found = getattr(found, name)
    while hasattr(found, "__wrapped__"):
        found = found.__wrapped__
    if parameters and found.__code__.co_argcount != len(re.findall(r"\w+", parameters)):
        return False
    return not names or {*names.split()} <= list_used_names(found.__code__)


def check_targets(patch: Any) -> bool:
    """Returns false if the image does not need the patch. Raises an exception if it lacks a target."""
    if not eval(patch.get("neededIf", "True")):
        return False
    for target in patch["targets"]:
        if not has_target(target):
            raise LookupError(f"the image does not match '{target}'")
    return True


def log_patch(patch: Any, result: str) -> None:
    if patch["logOnce"] and "onImport" not in patch:
        # Each Python command that the service runs also loads the patch, and the service reads its output.
        marker = "LOGGED_PATCH_" + patch["name"].replace("-", "_")
        if marker in os.environ:
            return
        os.environ[marker] = "true"
    print(f"Runtime patch {patch['name']}: {result}\n", end="", file=sys.stderr, flush=True)


def import_file(path: str) -> Any:
    return importlib.import_module(os.path.splitext(os.path.basename(path))[0])


def apply_patch(patch: Any) -> None:
    if "offSwitch" not in patch and patch["name"] in os.environ.get("DISABLED_PATCHES", "").split(","):
        return log_patch(patch, "disabled")
    try:
        if not check_targets(patch):
            return log_patch(patch, "not needed")
        module = import_file(patch["source"])
        if "args" in patch:
            module.apply(*patch["args"])
    except Exception as error:
        problem = f"({type(error).__name__}: {error}). Use an image of a supported OpenStack release"
        if patch["onFailure"] == "skip":
            return log_patch(patch, f"skipped {problem}")
        log_patch(patch, f"failed {problem}")
        # OpenStack could catch an exception and continue. With this exit code, uWSGI does not restart the worker.
        os._exit(22)
    log_patch(patch, "applied")


class PatchOnImport:
    def __init__(self, patch: Any) -> None:
        self.patch = patch

    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name != self.patch["onImport"]:
            return None
        # The later finders include those of earlier patches for the same module.
        finders = [each for each in sys.meta_path[sys.meta_path.index(self) + 1 :] if hasattr(each, "find_spec")]
        spec: Any = next(filter(None, (each.find_spec(name, path, target) for each in finders)), None)
        if spec is not None:
            load = spec.loader.exec_module

            def load_and_patch(module: Any) -> None:
                load(module)
                apply_patch(self.patch)

            spec.loader.exec_module = load_and_patch
        return spec


def load_modules(entries: str, log_once: bool = False) -> None:
    """Imports the patches and the other modules in a result of `encodeModules` (load.ts)."""
    for entry in json.loads(entries):
        entry["logOnce"] = log_once
        if "name" not in entry:
            import_file(entry["source"])
        elif "onImport" in entry and entry["onImport"] not in sys.modules:
            sys.meta_path.insert(0, PatchOnImport(entry))
        else:
            apply_patch(entry)
