"""Makes the Cinder API look up projects through Keystone's internal endpoint. Source: `cinder/api/api_utils.py`.

Cinder looks up a project to manage its default volume type. It has no option for the endpoint, and keystoneclient
defaults to the public one, which Pods may be unable to reach or trust.
"""

from functools import partial

from keystoneclient import client

client.Client = partial(client.Client, interface="internal")
