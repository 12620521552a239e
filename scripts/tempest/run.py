"""Runs Tempest, the integration test suite of OpenStack, against a cloud that this operator deployed.

The administrator's credentials come from OS_CLOUD and clouds.yaml, or from the OS_* environment variables. The script
discovers the features of the cloud, creates the images, flavors and networks that Tempest needs, and deletes them
afterwards. It exits with status 1 if a test fails or does not finish, or if no test passes.
"""

from __future__ import annotations

import argparse
import collections
import configparser
import contextlib
import json
import os
import re
import secrets
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import keystoneauth1.exceptions
import openstack
import subunit
import testtools
import yaml


@dataclass
class Plugin:
    """The Tempest plugin of an optional service."""

    catalog_type: str
    # A regular expression for the IDs of its API tests.
    tests: str
    # Returns its sections of tempest.conf, given the endpoint interface, such as "public", and the connection.
    config: Callable[[str, openstack.connection.Connection], dict[str, dict[str, object]]]


# Each plugin is a test set with the name of its service. requirements.txt pins its package.
PLUGINS = {
    "designate": Plugin(
        catalog_type="dns",
        tests=r"^designate_tempest_plugin\.tests\.api\.v2\.",
        config=lambda interface, _: {
            "dns": {"endpoint_type": interface, "build_interval": 3},
            "dns_feature_enabled": dict.fromkeys(
                ["api_v2_root_recordsets", "api_v2_quotas", "enforce_new_defaults"], True
            ),
        },
    ),
    "manila": Plugin(
        catalog_type="shared-file-system",
        tests=r"^manila_tempest_tests\.tests\.api\.",
        config=lambda interface, connection: {
            "share": {
                "catalog_type": "sharev2",
                "endpoint_type": interface,
                "max_api_microversion": max_microversion(connection.shared_file_system),
                "build_interval": 1,
                "build_timeout": 180,
                "multitenancy_enabled": False,
                "default_share_type_name": "default",
                "backend_names": "cephfs",
                "capability_storage_protocol": "CEPHFS",
                **dict.fromkeys(["enable_protocols", "enable_ro_access_level_for_protocols"], "cephfs"),
                "enable_ip_rules_for_protocols": "",
                "enable_cert_rules_for_protocols": "",
            },
        },
    ),
    "octavia": Plugin(
        catalog_type="load-balancer",
        tests=r"^octavia_tempest_plugin\.tests\.api\.",
        config=lambda interface, _: {
            "load_balancer": {
                "endpoint_type": interface,
                "provider": "ovn",
                # Otherwise, the member tests add IPv6 members to an IPv4 load balancer, and are skipped.
                "test_with_ipv6": False,
                "enabled_provider_drivers": "ovn:OVN",
                # The provider completes a change within seconds. The defaults suit virtual machines.
                **dict.fromkeys(["build_interval", "check_interval", "lb_build_interval"], 0.5),
                "lb_build_timeout": 120,
            },
            # Skip a test if the provider responds with 501 Not Implemented.
            "loadbalancer-feature-enabled": {"not_implemented_is_error": False},
        },
    ),
}
TEST_SETS = {
    "smoke": r"^tempest\.api\..*\[.*\bsmoke\b",
    "api": r"^tempest\.(serial_tests\.)?api\.(identity|image|network|compute|volume)\.",
    "scenario": r"^tempest\.scenario\.test_(network_basic_ops|security_groups_basic_ops|server_basic_ops)\.",
    "volume-scenario": r"^tempest\.scenario\.test_(volume_boot_pattern|volume_backup_restore|minimum_basic)\.",
    **{name: plugin.tests for name, plugin in PLUGINS.items()},
}
# A test is pending until it has a result.
OUTCOMES = ("passed", "failed", "skipped", "excluded", "pending")
TEMPEST_RUN = [str(Path(sys.executable).with_name("tempest")), "run", "--config-file", "tempest.conf"]


@dataclass
class Cloud:
    """The features of the cloud under test."""

    connection: openstack.connection.Connection
    compute_nodes: int
    uses_fake_driver: bool
    network_extensions: list[str]
    # The names of the running Cinder services, such as cinder-backup. Empty if the cloud has no Cinder.
    volume_services: set[str]
    volume_protocol: str
    can_import_images: bool


def discover_cloud() -> Cloud:
    connection = openstack.connect()
    if "password" not in connection.config.get_auth_args():
        sys.exit("error: Tempest needs the administrator's password. Use password authentication in clouds.yaml.")
    hypervisors = [each for each in connection.compute.hypervisors(details=True) if each.state == "up"]
    if not hypervisors:
        sys.exit("error: the cloud has no running compute node. Add one, or set spec.nova.virtType to fake.")
    volume_services = connection.block_storage.services() if connection.has_service("block-storage") else []
    pools = connection.block_storage.backend_pools() if connection.has_service("block-storage") else []
    return Cloud(
        connection=connection,
        compute_nodes=len(hypervisors),
        uses_fake_driver=any(each.hypervisor_type == "fake" for each in hypervisors),
        network_extensions=sorted(each.alias for each in connection.network.extensions()),
        volume_services={each.binary for each in volume_services if each.state == "up"},
        volume_protocol=next((each.capabilities["storage_protocol"] for each in pools), "ceph"),
        can_import_images=bool(connection.image.get_import_info().import_methods["value"]),
    )


class Fixtures(contextlib.ExitStack):
    """Creates the OpenStack resources that the Tempest configuration refers to, and deletes them on exit."""

    def __init__(self, connection: openstack.connection.Connection):
        super().__init__()
        self.connection = connection

    @staticmethod
    def unique_name() -> str:
        return f"conformance-{secrets.token_hex(4)}"

    def flavor(self, ram_mib: int) -> str:
        flavor = self.connection.compute.create_flavor(name=self.unique_name(), ram=ram_mib, vcpus=1, disk=1)
        self.callback(self.connection.compute.delete_flavor, flavor)
        return flavor.id

    def blank_image(self) -> str:
        """Returns the ID of an image without an operating system, which is enough for the API tests."""
        image = self.connection.image.create_image(
            name=self.unique_name(),
            data=bytes(1 << 20),
            disk_format="raw",
            container_format="bare",
            visibility="public",
        )
        self.callback(self.connection.image.delete_image, image)
        return image.id

    def external_network(self):
        """Returns the first external network. If the cloud has none, creates one that carries no traffic."""
        neutron = self.connection.network
        network = next(neutron.networks(is_router_external=True), None)
        if network is None:
            network = neutron.create_network(name=self.unique_name(), is_router_external=True, is_default=True)
            self.callback(neutron.delete_network, network)
            # 198.18.0.0/15 is reserved for tests (RFC 2544).
            neutron.create_subnet(network_id=network.id, ip_version=4, cidr="198.18.0.0/22", is_dhcp_enabled=False)
            if not has_default_subnet_pool(self.connection):
                pool = neutron.create_subnet_pool(
                    name=self.unique_name(),
                    prefixes=["198.19.0.0/16"],
                    default_prefix_length=26,
                    is_default=True,
                    is_shared=True,
                )
                self.callback(neutron.delete_subnet_pool, pool)
        return network


def has_default_subnet_pool(connection: openstack.connection.Connection) -> bool:
    return any(connection.network.subnet_pools(is_default=True))


def max_microversion(service) -> str:
    """Returns the newest microversion of an API, such as "2.103". Tempest skips the tests that need a newer one."""
    return ".".join(str(part) for part in service.get_endpoint_data().max_microversion)


def build_config(cloud: Cloud, fixtures: Fixtures, args: argparse.Namespace) -> dict[str, dict[str, object]]:
    """Returns the sections of tempest.conf. The password is passed in the environment instead."""
    connection = cloud.connection
    auth = connection.config.get_auth_args()
    external_network = fixtures.external_network()
    extensions = set(cloud.network_extensions)
    # Neutron always offers automatic network allocation, but it works only after an administrator has prepared it.
    if not (external_network.is_default and has_default_subnet_pool(connection)):
        extensions.discard("auto-allocated-topology")
    image = connection.image.find_image(args.image, ignore_missing=False).id if args.image else fixtures.blank_image()
    ca_file = connection.config.get_requests_verify_args()[0]
    interface = connection.config.get_interface() or "public"
    endpoint = {"endpoint_type": interface}
    return {
        "DEFAULT": {
            "log_file": "tempest.log",
            "use_stderr": False,
            # At this level, Tempest logs the console output of an instance that it cannot reach.
            "default_log_levels": "tempest.scenario.manager=DEBUG",
        },
        "oslo_concurrency": {"lock_path": args.output / "locks"},
        "auth": {
            "admin_username": auth["username"],
            "admin_project_name": auth["project_name"],
            "admin_domain_name": auth.get("user_domain_name", "Default"),
            # The plugins create the networks that they use.
            "create_isolated_networks": args.set not in PLUGINS,
        },
        "identity": {
            "uri_v3": auth["auth_url"].removesuffix("/").removesuffix("/v3") + "/v3",
            "v3_endpoint_type": interface,
            "region": connection.config.region_name or "RegionOne",
            **({"ca_certificates_file": Path(ca_file).resolve()} if isinstance(ca_file, str) else {}),
        },
        "service_available": {"cinder": bool(cloud.volume_services), "swift": False, "horizon": False},
        "validation": {"run_validation": bool(args.image), "image_ssh_user": args.ssh_user},
        "compute": {
            **endpoint,
            "image_ref": image,
            "image_ref_alt": fixtures.blank_image(),
            "flavor_ref": fixtures.flavor(192),
            "flavor_ref_alt": fixtures.flavor(256),
            "min_compute_nodes": cloud.compute_nodes,
            "max_microversion": max_microversion(connection.compute),
            # Each poll of an instance also causes two Neutron requests, which slow down a small cloud.
            "build_interval": 2,
        },
        "compute-feature-enabled": {"resize": True, "block_migration_for_live_migration": not args.rbd_disks},
        "placement": {**endpoint, "max_microversion": max_microversion(connection.placement)},
        # The image tests upload random bytes. Glance accepts those only in the raw format.
        "image": {**endpoint, "disk_formats": "raw,ami,ari,aki"},
        "image-feature-enabled": {"image_format_enforcement": False, "import_image": cloud.can_import_images},
        "volume": {
            **endpoint,
            "catalog_type": "block-storage",
            **({"max_microversion": max_microversion(connection.block_storage)} if cloud.volume_services else {}),
            "storage_protocol": cloud.volume_protocol,
            "vendor_name": "Open Source",
        },
        "volume-feature-enabled": {"backup": "cinder-backup" in cloud.volume_services},
        "network": {
            **endpoint,
            "public_network_id": external_network.id,
            "floating_network_name": external_network.name,
        },
        "network-feature-enabled": {
            "api_extensions": ",".join(sorted(extensions)),
            "port_security": True,
            "ipv6_subnet_attributes": True,
        },
        **(PLUGINS[args.set].config(interface, connection) if args.set in PLUGINS else {}),
    }


def load_exclusions(cloud: Cloud) -> list[str]:
    """Returns the regular expressions from exclusions.yaml that apply to the cloud."""
    entries = yaml.safe_load(Path(__file__).with_name("exclusions.yaml").read_text())
    applicable = [entry for entry in entries if cloud.uses_fake_driver or not entry.get("fakeDriverOnly")]
    return [test for entry in applicable for test in entry["tests"]]


def write_config(config: dict[str, dict[str, object]], output: Path) -> None:
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_dict({name: {key: str(value) for key, value in options.items()} for name, options in config.items()})
    with open(output / "tempest.conf", "w") as file:
        parser.write(file)


class Results:
    """The outcome of each selected test. It is saved after every change, so that an interrupted run can be resumed."""

    def __init__(self, path: Path, tests: list[str], exclusions: list[str], shard: slice):
        self.path = path
        previous = json.loads(path.read_text()) if path.exists() else {}
        finished = {test: outcome for outcome in ("passed", "skipped") for test in previous.get(outcome, [])}
        excluded = {test: "excluded" for test in tests if any(re.search(pattern, test) for pattern in exclusions)}
        selected = [test for test in tests if test not in excluded][shard]
        self.outcomes = {**dict.fromkeys(selected, "pending"), **finished, **excluded}
        self.save()

    def tests(self, outcome: str) -> list[str]:
        return [test for test, each in self.outcomes.items() if each == outcome]

    def save(self) -> None:
        draft = self.path.with_suffix(".tmp")
        draft.write_text(json.dumps({outcome: self.tests(outcome) for outcome in OUTCOMES}, indent=2))
        draft.replace(self.path)

    def record(self, event: dict) -> None:
        """Prints and saves a result from `testtools.StreamToDict`."""
        if event["status"] in ("exists", "inprogress", "unknown"):
            return
        outcome = {"success": "passed", "skip": "skipped"}.get(event["status"], "failed")
        # The result of a class fixture applies to the tests of the class.
        fixture = re.fullmatch(r"(setUp|tearDown)Class \((.*)\)", event["id"])
        if fixture is None:
            self.outcomes[event["id"]] = outcome
        else:
            affected = self.tests("pending" if fixture[1] == "setUp" else "passed")
            tests = [test for test in affected if test.startswith(f"{fixture[2]}.")]
            # A failed cleanup must remain visible, even if no test of the class has passed.
            if not tests and outcome == "failed":
                tests = [event["id"]]
            self.outcomes.update(dict.fromkeys(tests, outcome))
        self.save()
        details = [
            text.as_text() for name, text in event["details"].items() if name.startswith(("reason", "traceback"))
        ]
        print(f"{outcome}: {event['id'].partition('[')[0]}", *details, sep="\n  ", flush=True)

    def print_summary(self) -> None:
        counts: dict[str, collections.Counter] = collections.defaultdict(collections.Counter)
        for test, outcome in self.outcomes.items():
            match = re.search(r"(api\.\w+|scenario)\.", test)
            counts[match[1] if match else "other"][outcome] += 1
        for area, count in sorted(counts.items()):
            print(f"{area}: " + ", ".join(f"{count[outcome]} {outcome}" for outcome in OUTCOMES))


def list_tests(args: argparse.Namespace) -> list[str]:
    # Tempest lists tests only in a directory that has a repository for results.
    if not (args.output / ".stestr").exists():
        subprocess.run([Path(sys.executable).with_name("stestr"), "init"], cwd=args.output, check=True)
    selection = f"(?=.*(?:{args.filter})){TEST_SETS[args.set]}"
    command = [*TEMPEST_RUN, "--list-tests", "--regex", selection]
    lines = subprocess.run(command, cwd=args.output, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    return sorted(line for line in lines if re.search(selection, line))


def run_pending_tests(cloud: Cloud, results: Results, args: argparse.Namespace) -> None:
    (args.output / "tests.txt").write_text("".join(f"{test}\n" for test in results.tests("pending")))
    command = [*TEMPEST_RUN, "--load-list", "tests.txt", "--concurrency", str(args.concurrency), "--subunit"]
    # oslo.config reads the option `[auth] admin_password` from this variable, and substitutes an unescaped `$`.
    password = cloud.connection.config.get_auth_args()["password"]
    escaped = re.sub(r"\\?\$", lambda match: "$$" if match[0] == "$" else r"\\$", password)
    env = {**os.environ, "OS_AUTH__ADMIN_PASSWORD": escaped}
    collector = testtools.StreamToDict(results.record)
    collector.startTestRun()
    with subprocess.Popen(command, cwd=args.output, env=env, stdout=subprocess.PIPE, start_new_session=True) as tempest:
        try:
            subunit.ByteStreamToStreamResult(tempest.stdout, non_subunit_name="stdout").run(collector)
        except BaseException:
            os.killpg(tempest.pid, signal.SIGTERM)
            raise


def parse_shard(text: str) -> slice:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError("must be K/N with K from 1 to N, such as 1/3")
    return slice(int(match[1]) - 1, None, int(match[2]))


def parse_args() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="npm run tempest --", description=__doc__)
    parser.add_argument("set", choices=TEST_SETS, help="the tests to run")
    parser.add_argument("--filter", default="", metavar="REGEX", help="run only the tests of the set that match")
    parser.add_argument("--shard", type=parse_shard, default="1/1", metavar="K/N", help="run the Kth of every N tests")
    parser.add_argument("--image", help="a public image that boots and accepts SSH logins, such as CirrOS")
    parser.add_argument("--ssh-user", default="cirros", help="the login user of the image (default: %(default)s)")
    parser.add_argument("--rbd-disks", action="store_true", help="set this if spec.nova.rbd is set")
    parser.add_argument("--concurrency", type=int, default=2, help="number of test processes (default: %(default)s)")
    parser.add_argument("--output", type=Path, help="an empty directory for the log and results.json")
    parser.add_argument("--resume", action="store_true", help="run only the pending and failed tests of --output")
    args = parser.parse_args()
    if args.set.endswith("scenario") and not args.image:
        parser.error("the scenario tests log in to instances, so --image is required")
    args.output = (args.output or Path(tempfile.mkdtemp(prefix="tempest-"))).resolve()
    args.output.mkdir(mode=0o700, parents=True, exist_ok=True)
    if args.resume and not (args.output / "results.json").exists():
        parser.error("--resume requires --output with the directory of an earlier run")
    if not args.resume and any(args.output.iterdir()):
        parser.error(f"the output directory {args.output} must be empty. To continue an earlier run, add --resume")
    return args


def main() -> int:
    args = parse_args()
    try:
        cloud = discover_cloud()
    except (keystoneauth1.exceptions.ClientException, openstack.exceptions.SDKException) as error:
        sys.exit(f"error: cannot query the cloud: {error}\nSet OS_CLOUD to an administrator's entry in clouds.yaml.")
    if args.set in PLUGINS and not cloud.connection.has_service(PLUGINS[args.set].catalog_type):
        sys.exit(f"error: the catalog has no {PLUGINS[args.set].catalog_type} service. Set spec.{args.set}.")
    print(f"The log and the results are in {args.output}.", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("error: terminated. To continue the run, add --resume."))
    with Fixtures(cloud.connection) as fixtures:
        write_config(build_config(cloud, fixtures, args), args.output)
        results = Results(args.output / "results.json", list_tests(args), load_exclusions(cloud), args.shard)
        if results.tests("pending"):
            run_pending_tests(cloud, results, args)
        results.print_summary()
    return 0 if results.tests("passed") and not results.tests("failed") + results.tests("pending") else 1


if __name__ == "__main__":
    sys.exit(main())
