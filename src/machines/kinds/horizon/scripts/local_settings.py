"""The module `local.local_settings`, from which Horizon imports its configuration.

It reads {settings, keyDirectory, keySuffix, hasHeatPanels} from settings.json in the same directory. `settings` maps
the names of Django settings to their values.
"""

import json
from pathlib import Path

from openstack_dashboard import defaults
from openstack_dashboard.local import enabled
from openstack_dashboard.settings import HORIZON_CONFIG

inputs = json.loads(Path(__file__).with_name("settings.json").read_text(encoding="utf-8"))
HORIZON_CONFIG.update(inputs["settings"].pop("HORIZON_CONFIG", {}))
globals().update(inputs["settings"])

# The key with the highest number signs. Key 0 is the next one, so old Pods accept the cookies of new Pods.
key_files = [path for path in Path(inputs["keyDirectory"]).iterdir() if path.name.isdigit()]
key_files.sort(key=lambda path: int(path.name), reverse=True)
SECRET_KEY, *SECRET_KEY_FALLBACKS = (path.read_text(encoding="utf-8") + inputs["keySuffix"] for path in key_files)

if inputs["hasHeatPanels"]:
    try:
        import heat_dashboard.enabled
    except ImportError as error:
        # Horizon would catch an ImportError, and continue without any of these settings.
        raise SystemExit(f"Cannot load the Heat panels: {error}. Use an image that contains heat-dashboard") from error

    # Plugins are normally copied into this package, but the file system is read-only.
    enabled.__path__ = [*enabled.__path__, *heat_dashboard.enabled.__path__]
    policies = Path(heat_dashboard.__file__).with_name("conf")
    POLICY_FILES = {**defaults.POLICY_FILES, "orchestration": str(policies / "heat_policy.yaml")}
    DEFAULT_POLICY_FILES = {
        **defaults.DEFAULT_POLICY_FILES,
        "orchestration": str(policies / "default_policies/heat.yaml"),
    }

# Horizon imports all names of this module. The name `enabled` would replace its own list of dashboards.
__all__ = [name for name in dir() if name.isupper()]
