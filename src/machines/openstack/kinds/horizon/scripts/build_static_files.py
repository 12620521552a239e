"""Builds Horizon's style sheets and scripts. They depend on the enabled panels, so the image does not contain them."""

import base64
import os
import struct
from pathlib import Path

import django
from django.conf import settings
from django.core.management import call_command


def decode_image(name: str, data_url: str) -> bytes:
    """Returns the content of the file `name`. Horizon's templates name SVG logos, so a PNG logo is embedded in one."""
    content = base64.b64decode(data_url.partition(",")[2])
    if not (name.endswith(".svg") and data_url.startswith("data:image/png")):
        return content
    width, height = struct.unpack(">II", content[16:24])
    size = f'width="{width}" height="{height}"'
    image = f'<image {size} href="{data_url}"/>'
    return f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {width} {height}">{image}</svg>'.encode()


os.environ["DJANGO_SETTINGS_MODULE"] = "openstack_dashboard.settings"
django.setup()
call_command("collectstatic", interactive=False, verbosity=0)
for name, data_url in settings.BRANDING_IMAGES.items():
    Path(settings.STATIC_ROOT, "dashboard/img", name).write_bytes(decode_image(name, data_url))
call_command("compress", force=True)
