"""Installs this node's credentials for instance migration, keeps them current, and runs the SSH server that copies disks.

$SECRETS_DIRECTORY has three Secret volumes. `libvirt` and `qemu` each hold a certificate that the operator issued, its
key and a CA bundle. `ssh` holds the cloud's numbered migration keys, each of which is the seed of two SSH keys. A node
presents the SSH keys of the highest number, and accepts those of all numbers. Key 0 becomes the highest key at the next
rotation, so a node that has not seen the rotation yet already accepts it.

The credentials are written to $OUTPUT_DIRECTORY/current. The SSH server listens on $NODE_IP.
"""

import base64
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

Files = dict[str, bytes]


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


def main() -> None:
    address, source = os.environ["NODE_IP"], Path(os.environ["SECRETS_DIRECTORY"])
    output = Path(os.environ["OUTPUT_DIRECTORY"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    installed: dict[str, Files] = {}
    sshd = None
    while sshd is None or sshd.poll() is None:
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
            if sshd is None:
                sshd = subprocess.Popen(["/usr/sbin/sshd", "-D", "-e", "-o", f"ListenAddress={address}"])
            elif "ssh" in changed:
                # The listener restarts with the new host key. Running transfers continue.
                sshd.send_signal(signal.SIGHUP)
        time.sleep(2)
    sys.exit(f"sshd exited with code {sshd.returncode}")


if __name__ == "__main__":
    main()
