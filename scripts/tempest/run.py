"""Runs Tempest, the integration test suite of OpenStack, against a cloud that this operator deployed.

The administrator's credentials come from OS_CLOUD and clouds.yaml, or from the OS_* environment variables. The script
discovers the features of the cloud, creates the images, flavors and networks that Tempest needs, and deletes them
afterwards. It exits with status 1 if a test fails or no test passes.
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
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import keystoneauth1.exceptions
import openstack
import subunit
import testtools
import yaml

TEST_SETS = {
    "smoke": r"^tempest\.api\..*\[.*\bsmoke\b",
    "api": r"^tempest\.(serial_tests\.)?api\.(identity|image|network|compute)\.",
    "scenario": r"^tempest\.scenario\.test_(network_basic_ops|security_groups_basic_ops|server_basic_ops)\.",
}


@dataclass
class Cloud:
    """The features of the cloud under test."""

    connection: openstack.connection.Connection
    compute_nodes: int
    uses_fake_driver: bool
    network_extensions: list[str]


def discover_cloud() -> Cloud:
    connection = openstack.connect()
    if "password" not in connection.config.get_auth_args():
        sys.exit("error: Tempest needs the administrator's password. Use password authentication in clouds.yaml.")
    hypervisors = [each for each in connection.compute.hypervisors(details=True) if each.state == "up"]
    if not hypervisors:
        sys.exit("error: the cloud has no running compute node. Add one, or set spec.nova.virtType to fake.")
    return Cloud(
        connection=connection,
        compute_nodes=len(hypervisors),
        uses_fake_driver=any(each.hypervisor_type == "fake" for each in hypervisors),
        network_extensions=sorted(each.alias for each in connection.network.extensions()),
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
            network = neutron.create_network(name=self.unique_name(), is_router_external=True)
            self.callback(neutron.delete_network, network)
            # 198.18.0.0/15 is reserved for tests (RFC 2544).
            neutron.create_subnet(network_id=network.id, ip_version=4, cidr="198.18.0.0/22", is_dhcp_enabled=False)
        return network


def build_config(cloud: Cloud, fixtures: Fixtures, args: argparse.Namespace) -> dict[str, dict[str, object]]:
    """Returns the sections of tempest.conf. The password is passed in the environment instead."""
    connection = cloud.connection
    auth = connection.config.get_auth_args()
    external_network = fixtures.external_network()
    image = connection.image.find_image(args.image, ignore_missing=False).id if args.image else fixtures.blank_image()
    ca_file = connection.config.get_requests_verify_args()[0]
    interface = connection.config.get_interface() or "public"
    endpoint = {"endpoint_type": interface}
    return {
        "DEFAULT": {"log_file": "tempest.log", "use_stderr": False},
        "oslo_concurrency": {"lock_path": args.output / "locks"},
        "auth": {
            "admin_username": auth["username"],
            "admin_project_name": auth["project_name"],
            "admin_domain_name": auth.get("user_domain_name", "Default"),
        },
        "identity": {
            "uri_v3": auth["auth_url"].removesuffix("/").removesuffix("/v3") + "/v3",
            "v3_endpoint_type": interface,
            "region": connection.config.region_name or "RegionOne",
            **({"ca_certificates_file": Path(ca_file).resolve()} if isinstance(ca_file, str) else {}),
        },
        "service_available": {"cinder": False, "swift": False, "horizon": False},
        "validation": {"run_validation": bool(args.image), "image_ssh_user": args.ssh_user},
        "compute": {
            **endpoint,
            "image_ref": image,
            "image_ref_alt": fixtures.blank_image(),
            "flavor_ref": fixtures.flavor(192),
            "flavor_ref_alt": fixtures.flavor(256),
            "min_compute_nodes": cloud.compute_nodes,
            "max_microversion": "latest",
        },
        "compute-feature-enabled": {"resize": True, "block_migration_for_live_migration": True},
        "placement": {**endpoint, "max_microversion": "latest"},
        # The image tests upload random bytes. Glance accepts those only in the raw format.
        "image": {**endpoint, "disk_formats": "raw,ami,ari,aki"},
        "image-feature-enabled": {"image_format_enforcement": False},
        "network": {
            **endpoint,
            "public_network_id": external_network.id,
            "floating_network_name": external_network.name,
        },
        "network-feature-enabled": {
            "api_extensions": ",".join(cloud.network_extensions),
            "port_security": True,
            "ipv6_subnet_attributes": True,
        },
    }


def load_exclusions(cloud: Cloud) -> list[str]:
    """Returns the regular expressions from exclusions.yaml that apply to the cloud."""
    entries = yaml.safe_load(Path(__file__).with_name("exclusions.yaml").read_text())
    applicable = [entry for entry in entries if cloud.uses_fake_driver or not entry.get("fakeDriverOnly")]
    return [test for entry in applicable for test in entry["tests"]]


def run_tempest(cloud: Cloud, config: dict[str, dict[str, object]], args: argparse.Namespace) -> None:
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_dict({name: {key: str(value) for key, value in options.items()} for name, options in config.items()})
    with open(args.output / "tempest.conf", "w") as file:
        parser.write(file)
    (args.output / "excluded.txt").write_text("".join(f"{test}\n" for test in load_exclusions(cloud)))
    selection = f"(?=.*(?:{args.filter})){TEST_SETS[args.set]}"
    command = [Path(sys.executable).with_name("tempest"), "run", "--config-file", "tempest.conf"]
    command += ["--regex", selection, "--exclude-list", "excluded.txt", "--concurrency", str(args.concurrency)]
    # oslo.config reads the option `[auth] admin_password` from this variable.
    password = {"OS_AUTH__ADMIN_PASSWORD": cloud.connection.config.get_auth_args()["password"]}
    subprocess.run(command, cwd=args.output, env={**os.environ, **password}, check=False)


def read_results(output: Path) -> dict[str, list[str]]:
    """Returns the test IDs by outcome. A class that fails or is skipped during its setup counts as one test."""
    results: dict[str, list[str]] = {"passed": [], "failed": [], "skipped": []}

    def record(test: dict) -> None:
        if test["status"] != "exists":
            results[{"success": "passed", "skip": "skipped"}.get(test["status"], "failed")].append(test["id"])

    collector = testtools.StreamToDict(record)
    collector.startTestRun()
    stream = output / ".stestr" / "0"
    if stream.exists():
        with open(stream, "rb") as file:
            subunit.ProtocolTestCase(file).run(testtools.ExtendedToStreamDecorator(collector))
    collector.stopTestRun()
    return results


def print_summary(results: dict[str, list[str]]) -> None:
    counts: dict[str, collections.Counter] = collections.defaultdict(collections.Counter)
    for outcome, tests in results.items():
        for test in tests:
            match = re.search(r"(api\.\w+|scenario)\.", test)
            counts[match[1] if match else "other"][outcome] += 1
    for area, count in sorted(counts.items()):
        print(f"{area}: " + ", ".join(f"{count[outcome]} {outcome}" for outcome in results))


def parse_args() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="npm run tempest --", description=__doc__)
    parser.add_argument("set", choices=TEST_SETS, help="the tests to run")
    parser.add_argument("--filter", default="", metavar="REGEX", help="run only the tests of the set that match")
    parser.add_argument("--image", help="a public image that boots and accepts SSH logins, such as CirrOS")
    parser.add_argument("--ssh-user", default="cirros", help="the login user of the image (default: %(default)s)")
    parser.add_argument("--concurrency", type=int, default=2, help="number of test processes (default: %(default)s)")
    parser.add_argument("--output", type=Path, help="an empty directory for the log and results.json")
    args = parser.parse_args()
    if args.set == "scenario" and not args.image:
        parser.error("the scenario tests log in to instances, so --image is required")
    args.output = (args.output or Path(tempfile.mkdtemp(prefix="tempest-"))).resolve()
    args.output.mkdir(mode=0o700, parents=True, exist_ok=True)
    if any(args.output.iterdir()):
        parser.error(f"the output directory {args.output} must be empty")
    return args


def main() -> int:
    args = parse_args()
    try:
        cloud = discover_cloud()
    except (keystoneauth1.exceptions.ClientException, openstack.exceptions.SDKException) as error:
        sys.exit(f"error: cannot query the cloud: {error}\nSet OS_CLOUD to an administrator's entry in clouds.yaml.")
    with Fixtures(cloud.connection) as fixtures:
        run_tempest(cloud, build_config(cloud, fixtures, args), args)
        results = read_results(args.output)
        (args.output / "results.json").write_text(json.dumps(results, indent=2))
        print_summary(results)
        print(f"The log and the results are in {args.output}.")
    return 0 if results["passed"] and not results["failed"] else 1


if __name__ == "__main__":
    sys.exit(main())
