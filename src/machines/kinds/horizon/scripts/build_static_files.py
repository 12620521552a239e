"""Builds Horizon's style sheets and scripts. They depend on the enabled panels, so the image does not contain them."""

import os

import django
from django.core.management import call_command

os.environ["DJANGO_SETTINGS_MODULE"] = "openstack_dashboard.settings"
django.setup()
call_command("collectstatic", interactive=False, verbosity=0)
call_command("compress", force=True)
