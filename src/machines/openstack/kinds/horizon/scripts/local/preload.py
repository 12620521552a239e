"""Registers the panels before a process accepts requests. Horizon does that at the first request, without a lock."""

import openstack_dashboard.wsgi  # noqa: F401
from django.urls import reverse

reverse("horizon:project:instances:index")
# This module needs the Django applications, which the first import has loaded.
import local.sign_out  # noqa: E402, F401
