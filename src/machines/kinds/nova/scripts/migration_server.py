"""Issues this node's credentials for instance migration, keeps them current, and runs the SSH server that copies disks.

The directory $KEY_DIRECTORY holds the cloud's numbered migration keys. Each key is the seed of two CAs (for libvirtd and
for QEMU) and of two SSH keys. A node presents credentials from the highest key, and accepts those from all keys. Key 0
becomes the highest key at the next rotation, so a node that has not seen the rotation yet already accepts it.

The certificates name $NODE_IP, which libvirt and QEMU verify. They are written to $OUTPUT_DIRECTORY/current.
"""

import base64
import ipaddress
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from datetime import datetime, timedelta, timezone
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

LIFETIME = timedelta(days=90)
RENEW_AFTER = timedelta(days=30)
CLOCK_SKEW = timedelta(days=1)


def read_seeds(directory: Path) -> list[bytes]:
    """Returns the migration keys in ascending order of their numbers."""
    # The kubelet updates a Secret volume by replacing this link, so its target is a consistent version.
    version = (directory / "..data").resolve()
    files = sorted((file for file in version.iterdir() if file.name.isdigit()), key=lambda file: int(file.name))
    return [base64.urlsafe_b64decode(file.read_bytes()) for file in files]


def derive_key(seed: bytes, purpose: str) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(HKDF(hashes.SHA256(), 32, None, purpose.encode()).derive(seed))


def common_name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])


def ca_name(key: Ed25519PrivateKey) -> x509.Name:
    return common_name("nova-migration-" + x509.SubjectKeyIdentifier.from_public_key(key.public_key()).digest.hex())


def issue(ca: Ed25519PrivateKey, key: Ed25519PrivateKey, subject: x509.Name, *extensions: x509.ExtensionType) -> bytes:
    now = datetime.now(timezone.utc)
    builder = x509.CertificateBuilder(
        ca_name(ca), subject, key.public_key(), x509.random_serial_number(), now - CLOCK_SKEW, now + LIFETIME
    )
    for extension in extensions:
        builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
    return builder.sign(ca, None).public_bytes(Encoding.PEM)


def tls_files(seeds: list[bytes], purpose: str, address: str) -> dict[str, bytes]:
    """Returns the trust bundle and this node's certificate, under the file names that QEMU expects."""
    cas = [derive_key(seed, purpose) for seed in seeds]
    key = Ed25519PrivateKey.generate()
    certificate = issue(
        cas[-1],
        key,
        common_name(address),
        x509.BasicConstraints(ca=False, path_length=None),
        x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]),
        x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))]),
    )
    is_ca = x509.BasicConstraints(ca=True, path_length=0)
    files = {"ca-cert.pem": b"".join(issue(ca, ca, ca_name(ca), is_ca) for ca in cas)}
    for role in ("server", "client"):
        files[f"{role}-cert.pem"] = certificate
        files[f"{role}-key.pem"] = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return files


def ssh_private_key(seed: bytes, purpose: str) -> bytes:
    return derive_key(seed, purpose).private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption())


def ssh_public_keys(seeds: list[bytes], purpose: str, prefix: bytes) -> bytes:
    keys = (derive_key(seed, purpose).public_key() for seed in seeds)
    return b"".join(prefix + b" " + key.public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH) + b"\n" for key in keys)


def install_credentials(seeds: list[bytes], address: str, output: Path, user: str) -> None:
    """Writes new credentials and switches the link `current` to them. `user` runs QEMU and the SSH client."""
    files_by_directory = {
        "libvirt": tls_files(seeds, "libvirt", address),
        "qemu": tls_files(seeds, "qemu", address),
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
    address, key_directory = os.environ["NODE_IP"], Path(os.environ["KEY_DIRECTORY"])
    output = Path(os.environ["OUTPUT_DIRECTORY"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    installed_seeds: list[bytes] = []
    sshd, renew_at = None, 0.0
    while sshd is None or sshd.poll() is None:
        try:
            seeds = read_seeds(key_directory)
        except FileNotFoundError:
            print("The migration keys changed while they were being read", flush=True)
            seeds = installed_seeds
        if seeds and (seeds != installed_seeds or time.time() > renew_at):
            install_credentials(seeds, address, output, "nova")
            print(f"Issued credentials for {address} from {len(seeds)} migration keys", flush=True)
            installed_seeds, renew_at = seeds, time.time() + RENEW_AFTER.total_seconds()
            if sshd is None:
                sshd = subprocess.Popen(["/usr/sbin/sshd", "-D", "-e", "-o", f"ListenAddress={address}"])
            else:
                # The listener restarts with the new host key. Running transfers continue.
                sshd.send_signal(signal.SIGHUP)
        time.sleep(2)
    sys.exit(f"sshd exited with code {sshd.returncode}")


if __name__ == "__main__":
    main()
