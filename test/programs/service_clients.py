"""Usage: service_clients.py SERVICE CONFIG_FILE PRELOAD

Runs the Barbican and Keystone clients of a service against canned responses. Prints the requests as JSON.
"""

import json
import sys
from importlib import import_module
from urllib.parse import urlsplit

import requests
from castellan import key_manager
from keystoneauth1 import fixture, loading
from oslo_config import cfg

service, config_file, preload = sys.argv[1:]
KEY = "11111111-2222-4333-8444-555555555555"
sent = []
catalog = []
token = fixture.V3Token(project_id="project")
for service_type, path in [("identity", "/v3"), ("key-manager", "")]:
    urls = {interface: f"https://{service_type}.{interface}{path}" for interface in ("public", "internal")}
    token.add_service(service_type).add_standard_endpoints(region="RegionOne", **urls)
    endpoint = {"region": "RegionOne", "publicURL": urls["public"], "internalURL": urls["internal"]}
    catalog.append({"type": service_type, "endpoints": [endpoint]})


def build_body(url):
    if url.path.endswith("/auth/tokens"):
        return token
    if "/projects/" in url.path:
        return {"project": {"id": "project", "domain_id": "default", "name": "", "description": ""}}
    version = "v1" if "key-manager" in url.netloc else "v3"
    links = [{"rel": "self", "href": f"https://{url.netloc}/{version}"}]
    return {
        "versions": [{"id": version, "status": "CURRENT", "min_version": "1.0", "max_version": "1.1", "links": links}]
    }


def send(_adapter, request, verify, **_):
    url = urlsplit(request.url)
    if url.path.endswith("/auth/tokens") and "password" in (identity := json.loads(request.body)["auth"]["identity"]):
        assert "domain" in identity["password"]["user"], "Keystone rejects a user name without a domain"
    sent.append(
        {
            "request": f"{request.method} {request.url}",
            "ca": verify,
            "hasServiceToken": "X-Service-Token" in request.headers,
        }
    )
    response = requests.Response()
    response.status_code, response.request, response.url = 200, request, request.url
    response.headers["X-Subject-Token"] = "token"
    response._content = json.dumps(build_body(url)).encode()
    return response


requests.adapters.HTTPAdapter.send = send
if service != "glance":
    import_module(f"{service}.objects").register_all()
context_class = import_module(f"{service}.context").RequestContext
cfg.CONF(["--config-file", config_file])
exec(preload, {})
context = context_class(user_id="user", project_id="project", auth_token="token", service_catalog=catalog)
key_manager.API(cfg.CONF).delete(context, KEY)

if service == "nova":
    # In the API, this plugin comes from keystonemiddleware and has the whole catalog.
    context.user_auth_plugin = loading.load_auth_from_conf_options(cfg.CONF, "service_user")
    import_module("nova.api.openstack.identity").verify_project_id(context, "project")
if service == "cinder":
    api_utils = import_module("cinder.api.api_utils")
    loading.load_auth_from_conf_options(cfg.CONF, "keystone_authtoken")
    import_module("cinder.service_auth")
    api_utils.get_project(context, "project")
    if cfg.CONF.keystone_authtoken.auth_type == "password":
        transfer = import_module("cinder.keymgr.transfer").KeyTransfer(cfg.CONF)
        key_manager.API(cfg.CONF).delete(transfer.service_context, KEY)
print(json.dumps(sent))
