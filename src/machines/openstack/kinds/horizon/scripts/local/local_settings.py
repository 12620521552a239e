"""The module `local.local_settings`, from which Horizon imports its configuration.

It reads {settings, keyDirectory, keySuffix, plugins} from the file $HORIZON_SETTINGS. `settings` maps
the names of Django settings to their values. `plugins` lists the enabled entries of plugins.ts.
"""

import importlib
import json
import os
from pathlib import Path

from openstack_dashboard import defaults
from openstack_dashboard.local import enabled
from openstack_dashboard.settings import HORIZON_CONFIG

inputs = json.loads(Path(os.environ["HORIZON_SETTINGS"]).read_text(encoding="utf-8"))
HORIZON_CONFIG.update(inputs["settings"].pop("HORIZON_CONFIG", {}))
LAUNCH_INSTANCE_DEFAULTS = defaults.LAUNCH_INSTANCE_DEFAULTS | inputs["settings"].pop("LAUNCH_INSTANCE_DEFAULTS", {})
globals().update(inputs["settings"])

# The key with the highest number signs. Key 0 is the next one, so old Pods accept the cookies of new Pods.
key_files = [path for path in Path(inputs["keyDirectory"]).iterdir() if path.name.isdigit()]
key_files.sort(key=lambda path: int(path.name), reverse=True)
SECRET_KEY, *SECRET_KEY_FALLBACKS = (path.read_text(encoding="utf-8") + inputs["keySuffix"] for path in key_files)

POLICY_FILES = dict(defaults.POLICY_FILES)
DEFAULT_POLICY_FILES = dict(defaults.DEFAULT_POLICY_FILES)
for plugin in inputs["plugins"]:
    try:
        panels = importlib.import_module(f"{plugin['module']}.enabled")
    except ImportError as error:
        # Horizon would catch an ImportError, and continue without any of these settings.
        raise SystemExit(
            f"Cannot load the {plugin['kind']} panels: {error}. Use an image that contains {plugin['distribution']}"
        ) from error

    # Plugins are normally copied into this package, but the file system is read-only.
    enabled.__path__ = [*enabled.__path__, *panels.__path__]
    if "policy" in plugin:
        package = Path(panels.__path__[0]).parent
        service = plugin["policy"].get("service", plugin["catalogType"])
        POLICY_FILES[service] = str(package / plugin["policy"]["overrides"])
        DEFAULT_POLICY_FILES[service] = str(package / plugin["policy"]["defaults"])

# Horizon imports all names of this module. The name `enabled` would replace its own list of dashboards.
__all__ = [name for name in dir() if name.isupper()]
