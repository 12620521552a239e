"""Installs this node's credentials for instance migration, keeps them current, and runs the SSH server that copies disks.

$SECRETS_DIRECTORY has three Secret volumes. `libvirt` and `qemu` each hold a certificate that the operator issued, its
key and a CA bundle. `ssh` holds the cloud's numbered migration keys, each of which is the seed of two SSH keys. A node
presents the SSH keys of the highest number, and accepts those of all numbers. Key 0 becomes the highest key at the next
rotation, so a node that has not seen the rotation yet already accepts it.

The credentials are written to $OUTPUT_DIRECTORY/current. The SSH server listens on $NODE_IP.

If the node has a migration network, the nova-compute Pod writes its address to $OUTPUT_DIRECTORY/address. The SSH server
then also listens there, and this program relays the libvirt port of that address to libvirtd.
"""

import base64
import os
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Optional

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

Files = dict[str, bytes]

LIBVIRT_PORT = 16514


def read_secrets(directory: Path) -> dict[str, Files]:
    """Returns the files of each Secret volume. Raises FileNotFoundError if the kubelet replaces one in the meantime."""
    secrets = {}
    for name in ("libvirt", "qemu", "ssh"):
        # The kubelet updates a Secret volume by replacing this link, so its target is a consistent version.
        link = directory / name / "..data"
        version = link.resolve()
        secrets[name] = {file.name: file.read_bytes() for file in version.iterdir()}
        if link.resolve() != version:
            raise FileNotFoundError(version)
    return secrets


def derive_key(seed: bytes, purpose: str) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(HKDF(hashes.SHA256(), 32, None, purpose.encode()).derive(seed))


def tls_files(secret: Files) -> Files:
    """Returns the CA bundle, the certificate and its key under the file names that QEMU expects."""
    files = {"ca-cert.pem": secret["ca.crt"]}
    for role in ("server", "client"):
        files[f"{role}-cert.pem"] = secret["tls.crt"]
        files[f"{role}-key.pem"] = secret["tls.key"]
    return files


def ssh_private_key(seed: bytes, purpose: str) -> bytes:
    return derive_key(seed, purpose).private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption())


def ssh_public_keys(seeds: list[bytes], purpose: str, prefix: bytes) -> bytes:
    keys = (derive_key(seed, purpose).public_key() for seed in seeds)
    return b"".join(prefix + b" " + key.public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH) + b"\n" for key in keys)


def install_credentials(secrets: dict[str, Files], output: Path, user: str) -> None:
    """Writes new credentials and switches the link `current` to them. `user` runs QEMU and the SSH client."""
    numbers = sorted(filter(str.isdigit, secrets["ssh"]), key=int)
    seeds = [base64.urlsafe_b64decode(secrets["ssh"][number]) for number in numbers]
    files_by_directory = {
        "libvirt": tls_files(secrets["libvirt"]),
        "qemu": tls_files(secrets["qemu"]),
        "sshd": {"host_key": ssh_private_key(seeds[-1], "ssh-host")},
        "ssh": {
            "client_key": ssh_private_key(seeds[-1], "ssh-client"),
            "authorized_keys": ssh_public_keys(seeds, "ssh-client", b"restrict"),
            "known_hosts": ssh_public_keys(seeds, "ssh-host", b"nova-compute"),
        },
    }
    version = Path(tempfile.mkdtemp(dir=output, prefix="version-"))
    for name, files in files_by_directory.items():
        directory = version / name
        directory.mkdir(0o700)
        for file, content in files.items():
            (directory / file).write_bytes(content)
            (directory / file).chmod(0o600)
        if name in ("qemu", "ssh"):
            for path in (*directory.iterdir(), directory):
                shutil.chown(path, user)
    version.chmod(0o755)
    (version / "link").symlink_to(version.name)
    (version / "link").replace(output / "current")
    for old in output.glob("version-*"):
        if old != version:
            shutil.rmtree(old)


class LibvirtRelay(socketserver.ThreadingTCPServer):
    """Forwards connections to libvirtd, which can listen on only one address. It does not decrypt them.

    These connections only control a migration. QEMU copies the memory and the disks over its own connections.
    """

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, address: str, libvirt_address: str) -> None:
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self.libvirt_address = libvirt_address
        super().__init__((address, LIBVIRT_PORT), socketserver.BaseRequestHandler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, _client_address: Any) -> None:
        with suppress(OSError), socket.create_connection((self.libvirt_address, LIBVIRT_PORT)) as libvirt:
            peers = {request: libvirt, libvirt: request}
            while True:
                for source in select.select(list(peers), [], [])[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    peers[source].sendall(data)


class Listeners:
    """The SSH server and the libvirt relay. Their open connections continue when the migration address changes."""

    def __init__(self, node_ip: str) -> None:
        self.node_ip = self.migration_address = node_ip
        self.relay: Optional[LibvirtRelay] = None
        self.sshd = self.start_sshd()

    def start_sshd(self) -> "subprocess.Popen[bytes]":
        options = [f"-oListenAddress={address}" for address in sorted({self.node_ip, self.migration_address})]
        return subprocess.Popen(["/usr/sbin/sshd", "-D", "-e", *options])

    def listen_on(self, address: str) -> None:
        """Replaces the migration address. Raises OSError and keeps the previous one if the new one cannot be bound."""
        if address == self.migration_address:
            return
        relay = None if address == self.node_ip else LibvirtRelay(address, self.node_ip)
        if self.relay is not None:
            self.relay.shutdown()
            self.relay.server_close()
        self.relay, self.migration_address = relay, address
        self.sshd.terminate()
        self.sshd.wait()
        self.sshd = self.start_sshd()
        print(f"Receiving migrations at {address}", flush=True)


def read_migration_address(output: Path, default: str) -> str:
    try:
        return (output / "address").read_text().strip()
    except FileNotFoundError:
        return default


def main() -> None:
    address, source = os.environ["NODE_IP"], Path(os.environ["SECRETS_DIRECTORY"])
    output = Path(os.environ["OUTPUT_DIRECTORY"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    installed: dict[str, Files] = {}
    listeners = None
    while listeners is None or listeners.sshd.poll() is None:
        try:
            secrets = read_secrets(source)
            changed = [name for name, files in secrets.items() if files != installed.get(name)]
            if changed:
                install_credentials(secrets, output, "nova")
        except (FileNotFoundError, LookupError) as error:
            print(f"Keeping the current credentials, because a Secret is incomplete or changing: {error!r}", flush=True)
            changed = []
        if changed:
            print(f"Installed new credentials for {', '.join(changed)}", flush=True)
            installed = secrets
            if listeners is None:
                listeners = Listeners(address)
            elif "ssh" in changed:
                # The listener restarts with the new host key. Running transfers continue.
                listeners.sshd.send_signal(signal.SIGHUP)
        if listeners is not None:
            try:
                listeners.listen_on(read_migration_address(output, address))
            except OSError as error:
                print(f"Cannot listen on the migration network: {error!r}", flush=True)
        time.sleep(2)
    sys.exit(f"sshd exited with code {listeners.sshd.returncode}")


if __name__ == "__main__":
    main()
