"""Stores, verifies, prunes, lists and reads encrypted backups. docs/reference/backup-format.md describes the format.

Usage: archive.py upload|verify|prune|list|check|download

$BACKUP is the JSON description of the backup. $STORAGE is the JSON form of `spec.storage.s3`, or `{"path": ...}`.
$SECRETS has the directories `encryption` and `s3`. $WORK holds the plain dump. `verify` and `check` write their result
to $OUTPUT.
"""

import base64
import hashlib
import hmac
import io
import json
import os
import shutil
import sys
import zlib
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import quote

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

FORMAT = 2
# The names of the dump and of the key file.
FILES = ("databases.sql.gz.age", "keys.json.age")
# The manifest has the second name until the backup is verified.
MANIFEST, UNVERIFIED = "manifest.json", "unverified.json"
CHUNK_BYTES, AGE_CHUNK_BYTES, TAG_BYTES = 1 << 20, 1 << 16, 16
# `check` returns the key file in base64, in a termination message of at most 4 KiB.
MAX_KEY_FILE_BYTES = 2500
AGE_VERSION = b"age-encryption.org/v1"

backup = json.loads(os.environ["BACKUP"])
secrets, work = Path(os.environ["SECRETS"]), Path(os.environ["WORK"])


class VolumeStorage:
    def __init__(self, path: str) -> None:
        self.root = Path(path)

    def list(self) -> set[str]:
        return {str(file.relative_to(self.root)) for file in self.root.glob("*/*")}

    def read(self, name: str) -> Any:
        return (self.root / name).open("rb")

    def write(self, name: str, source: Any) -> None:
        path = self.root / name
        path.parent.mkdir(exist_ok=True)
        with path.with_name("partial").open("wb") as file:
            shutil.copyfileobj(source, file)
            file.flush()
            os.fsync(file.fileno())
        path.with_name("partial").replace(path)

    def delete(self, name: str) -> None:
        path = self.root / name
        path.unlink()
        if not any(path.parent.iterdir()):
            path.parent.rmdir()


class S3Storage:
    def __init__(self, endpoint: str, bucket: str, region: str, prefix: str = "", **_: str) -> None:
        import boto3
        from botocore.config import Config

        # Many S3-compatible servers support neither bucket host names nor the checksums that boto3 sends by default.
        for direction in ("REQUEST_CHECKSUM_CALCULATION", "RESPONSE_CHECKSUM_VALIDATION"):
            os.environ[f"AWS_{direction}"] = "when_required"
        if (secrets / "proxy").exists():
            login = ":".join(quote((secrets / "proxy" / key).read_bytes(), safe="") for key in ("username", "password"))
            for variable in ("http_proxy", "https_proxy"):
                os.environ[variable] = os.environ[variable].replace("://", f"://{login}@")
        ca_file = secrets / "s3/ca.crt"
        self.bucket, self.prefix = bucket, prefix and prefix + "/"
        self.client = boto3.client(
            "s3",
            endpoint_url=endpoint,
            region_name=region,
            aws_access_key_id=(secrets / "s3/accessKeyID").read_text(),
            aws_secret_access_key=(secrets / "s3/secretAccessKey").read_text(),
            verify=str(ca_file) if ca_file.exists() else True,
            config=Config(s3={"addressing_style": "path"}, connect_timeout=10, retries={"mode": "standard"}),
        )

    def list(self) -> set[str]:
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=self.prefix)
        names = {item["Key"][len(self.prefix) :] for page in pages for item in page.get("Contents", [])}
        return {name for name in names if name.count("/") == 1}

    def read(self, name: str) -> Any:
        return closing(self.client.get_object(Bucket=self.bucket, Key=self.prefix + name)["Body"])

    def write(self, name: str, source: Any) -> None:
        self.client.upload_fileobj(source, self.bucket, self.prefix + name)

    def delete(self, name: str) -> None:
        self.client.delete_object(Bucket=self.bucket, Key=self.prefix + name)


def read_exactly(source: Any, size: int) -> bytes:
    """Returns fewer than `size` bytes only at the end of the stream."""
    data = b""
    while len(data) < size and (part := source.read(size - len(data))):
        data += part
    return data


def read_chunks(source: Any, size: int) -> Iterator[tuple[bytes, bytes]]:
    """Yields each chunk with its nonce. The nonce marks the last chunk, so a truncated file cannot be decrypted."""
    index, chunk = 0, read_exactly(source, size)
    while following := read_exactly(source, size):
        yield index.to_bytes(11, "big") + b"\0", chunk
        index, chunk = index + 1, following
    yield index.to_bytes(11, "big") + b"\1", chunk


def oaep(label: Any) -> padding.OAEP:
    return padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), label)


def derive_key(file_key: bytes, salt: bytes, purpose: bytes) -> bytes:
    return HKDF(hashes.SHA256(), 32, salt, purpose).derive(file_key)


def encode(data: bytes) -> bytes:
    return base64.b64encode(data).rstrip(b"=")


def encrypt(source: Any, public_key: Any) -> Iterator[bytes]:
    """Yields an age file with one `ssh-rsa` recipient. Source: https://age-encryption.org/v1."""
    file_key, salt = os.urandom(16), os.urandom(16)
    ssh_key = public_key.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).split()[1]
    tag = encode(hashlib.sha256(base64.b64decode(ssh_key)).digest()[:4])
    body = encode(public_key.encrypt(file_key, oaep(AGE_VERSION + b"/ssh-rsa")))
    lines = [body[start : start + 64] for start in range(0, len(body) + 1, 64)]
    header = b"\n".join([AGE_VERSION, b"-> ssh-rsa " + tag, *lines, b"---"])
    yield header + b" " + encode(hmac.digest(derive_key(file_key, b"", b"header"), header, "sha256")) + b"\n" + salt
    cipher = ChaCha20Poly1305(derive_key(file_key, salt, b"payload"))
    for nonce, chunk in read_chunks(source, AGE_CHUNK_BYTES):
        yield cipher.encrypt(nonce, chunk, None)


def read_age_header(source: Any, private_key: Any) -> ChaCha20Poly1305:
    """Reads the header that `encrypt` writes, and returns the cipher of the payload. Raises ValueError if it differs."""
    header = b""
    while not header.endswith(b"\n---"):
        if len(header) > 1024 or not (byte := source.read(1)):
            raise ValueError("invalid header")
        header += byte
    _, _, *lines, _ = header.split(b"\n")
    file_key = private_key.decrypt(base64.b64decode(b"".join(lines) + b"=="), oaep(AGE_VERSION + b"/ssh-rsa"))
    mac = b" " + encode(hmac.digest(derive_key(file_key, b"", b"header"), header, "sha256")) + b"\n"
    if not hmac.compare_digest(read_exactly(source, len(mac)), mac):
        raise ValueError("invalid header")
    return ChaCha20Poly1305(derive_key(file_key, read_exactly(source, 16), b"payload"))


def decrypt(source: Any, private_key: Any) -> Iterator[bytes]:
    try:
        cipher = read_age_header(source, private_key)
        for nonce, chunk in read_chunks(source, AGE_CHUNK_BYTES + TAG_BYTES):
            yield cipher.decrypt(nonce, chunk, None)
    except (ValueError, InvalidTag):
        sys.exit("The backup is corrupt, because it cannot be decrypted. Restore another backup.")


def fingerprint(public_key: Any) -> str:
    der = public_key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(der).hexdigest()


def checksum(source: Any) -> tuple[str, int]:
    """Returns the SHA-256 digest and the size in bytes."""
    digest, size = hashlib.sha256(), 0
    while chunk := source.read(CHUNK_BYTES):
        digest.update(chunk)
        size += len(chunk)
    return digest.hexdigest(), size


def manifest_digest(manifest: Any) -> str:
    """The key file contains this digest, so it must not cover the checksum of the key file."""
    fields = {name: value for name, value in manifest.items() if name != "sha256"}
    return hashlib.sha256(json.dumps(fields, sort_keys=True, separators=(",", ":")).encode()).hexdigest()


def write_json(name: str, value: Any) -> None:
    storage.write(name, io.BytesIO(json.dumps(value, indent=2).encode()))


def read_json(name: str) -> Any:
    with storage.read(name) as source:
        return json.load(source)


def read_manifests(names: set[str], file: str) -> list[Any]:
    """Returns the readable manifests of this control plane, oldest first. Other objects in the storage are ignored."""
    found = []
    for name in names:
        try:
            manifest = read_json(name) if name.endswith("/" + file) else {}
            if name == f"{manifest['id']}/{file}" and manifest["controlPlane"] == backup["controlPlane"]:
                found.append((manifest["createdAt"], name, manifest))
        except (ValueError, KeyError, TypeError):
            continue
    return [manifest for *_, manifest in sorted(found)]


def verify_checksums(manifest: Any, names: set[str]) -> int:
    """Returns the size of the stored files in bytes."""
    total = 0
    for file in FILES:
        name = f"{manifest['id']}/{file}"
        if name not in names:
            sys.exit(f"The backup is incomplete, because {name} is missing.")
        with storage.read(name) as source:
            digest, size = checksum(source)
        if digest != manifest["sha256"][file]:
            sys.exit(f"The backup is corrupt, because {name} does not match the checksum in its manifest.")
        total += size
    return total


def format_releases(manifest: Any) -> str:
    return ",".join(f"{service}={release}" for service, release in manifest["releases"].items())


def write_encrypted(file: str, source: Any, public_key: Any) -> tuple[str, int]:
    with (work / file).open("w+b") as encrypted:
        encrypted.writelines(encrypt(source, public_key))
        encrypted.seek(0)
        return checksum(encrypted)


def upload() -> None:
    try:
        public_key = serialization.load_pem_public_key((secrets / "encryption/public.pem").read_bytes())
    except ValueError:
        public_key = None
    if not isinstance(public_key, rsa.RSAPublicKey) or not 2048 <= public_key.key_size <= 4096:
        sys.exit("public.pem must be an RSA public key with 2048 to 4096 bits.")
    if f"{backup['id']}/{MANIFEST}" in storage.list():
        return
    revisions: dict[str, list[str]] = {}
    for database, revision in (line.split() for line in (work / "revisions").read_text().splitlines() if line):
        revisions.setdefault(database, []).append(revision)
    dump_file, key_file = FILES
    with (work / "databases.sql.gz").open("rb") as dump:
        plain_checksum, _ = checksum(dump)
        dump.seek(0)
        dump_checksum, dump_size = write_encrypted(dump_file, dump, public_key)
    manifest = {
        "format": FORMAT,
        **{field: backup[field] for field in ("id", "controlPlane", "writer", "series", "releases", "createdAt")},
        "cloudID": (work / "cloud-id").read_text().strip(),
        "dumpBytes": dump_size,
        "schemaRevisions": revisions,
        **({"partlyMigrated": backup["partlyMigrated"]} if backup.get("partlyMigrated") else {}),
        "publicKeySHA256": fingerprint(public_key),
    }
    # The key file authenticates the other files. The digest of the plain dump cannot be computed from the stored files,
    # so not even the public key allows a client to combine this dump with another key file.
    keys = {
        "secrets": {each.name: {key.name: key.read_text() for key in each.iterdir()} for each in work.glob("keys/*")},
        "manifestSHA256": manifest_digest(manifest),
        "dumpSHA256": plain_checksum,
    }
    key_checksum, key_size = write_encrypted(key_file, io.BytesIO(json.dumps(keys).encode()), public_key)
    if key_size > MAX_KEY_FILE_BYTES:
        sys.exit("The encryption keys are too large to restore. Move some services to another MariaDB.")
    manifest["sha256"] = {dump_file: dump_checksum, key_file: key_checksum}
    # Written first, so that `prune` can identify an interrupted upload.
    write_json(f"{backup['id']}/{UNVERIFIED}", manifest)
    for file in FILES:
        with (work / file).open("rb") as encrypted:
            storage.write(f"{backup['id']}/{file}", encrypted)


def verify() -> None:
    names, unverified = storage.list(), f"{backup['id']}/{UNVERIFIED}"
    manifest = read_json(unverified if unverified in names else f"{backup['id']}/{MANIFEST}")
    size = verify_checksums(manifest, names)
    if unverified in names:
        write_json(f"{backup['id']}/{MANIFEST}", manifest)
        storage.delete(unverified)
    Path(os.environ["OUTPUT"]).write_text(f"verified {size} {format_releases(manifest)}")


def prune() -> None:
    """Deletes old backups of the same writer, series and cloud. Fails unless this backup is verified."""
    names = storage.list()
    own = read_json(f"{backup['id']}/{MANIFEST}")

    def list_older(file: str) -> list[Any]:
        return [
            other
            for other in read_manifests(names, file)
            if all(field in other and other[field] == own.get(field) for field in ("writer", "series", "cloudID"))
            and other["createdAt"] < own["createdAt"]
        ]

    verified = list_older(MANIFEST)
    # The private key of a new public key may be lost or wrong, so the newest backup of each key stays.
    newest_by_key = {each.get("publicKeySHA256"): each for each in [*verified, own]}
    kept = {each["id"] for each in [*verified[::-1][: backup["keep"] - 1], *newest_by_key.values()]}
    for backup_id in {each["id"] for each in [*verified, *list_older(UNVERIFIED)]} - kept:
        if f"{backup_id}/{MANIFEST}" in names:
            # An interrupted deletion must leave an unverified backup, which the next run deletes.
            write_json(f"{backup_id}/{UNVERIFIED}", read_json(f"{backup_id}/{MANIFEST}"))
            names.add(f"{backup_id}/{UNVERIFIED}")
        for name in (f"{backup_id}/{file}" for file in (MANIFEST, *FILES, "partial", UNVERIFIED)):
            if name in names:
                storage.delete(name)
        print("Deleted backup", backup_id)


def list_backups() -> None:
    """Prints the manifest of each verified backup as one line of JSON, oldest first."""
    for manifest in read_manifests(storage.list(), MANIFEST):
        print(json.dumps(manifest))


def read_backup(output: Any) -> tuple[Any, bytes]:
    """Authenticates the requested backup and writes its dump to `output`. Returns the manifest and the key file."""
    names = storage.list()
    manifests = read_manifests(names, MANIFEST)
    manifest = next((each for each in manifests if each["id"] == backup.get("id")), None)
    if manifest is None:
        newest = ", ".join(each["id"] for each in manifests[::-1][:5]) or "none"
        sys.exit(
            f"The storage has no verified backup {backup.get('id')} of a control plane named {backup['controlPlane']}. "
            f"Check spec.storage, spec.controlPlaneRef and spec.backupID. Its newest backups are: {newest}."
        )
    if manifest["format"] != FORMAT:
        sys.exit(f"Backup {manifest['id']} has an unknown format. Restore it with the operator version that wrote it.")
    try:
        private_key = serialization.load_pem_private_key((secrets / "encryption/private.pem").read_bytes(), None)
    except (ValueError, TypeError):
        sys.exit("private.pem must be a private key without a passphrase.")
    if fingerprint(private_key.public_key()) != manifest["publicKeySHA256"]:
        sys.exit(f"Backup {manifest['id']} was encrypted for another key. Store the matching key as private.pem.")
    verify_checksums(manifest, names)
    dump_file, key_file = (f"{manifest['id']}/{file}" for file in FILES)
    with storage.read(key_file) as source:
        encrypted_keys = read_exactly(source, CHUNK_BYTES)
    keys = json.loads(b"".join(decrypt(io.BytesIO(encrypted_keys), private_key)))
    digest, inflater = hashlib.sha256(), zlib.decompressobj(wbits=31)
    with storage.read(dump_file) as source:
        for chunk in decrypt(source, private_key):
            digest.update(chunk)
            output.write(chunk)
            while chunk:
                inflater.decompress(chunk, CHUNK_BYTES)
                chunk = inflater.unconsumed_tail
    inflater.flush()
    if not inflater.eof:
        sys.exit("The backup is corrupt, because its dump is truncated. Restore another backup.")
    expected = (manifest_digest(manifest), digest.hexdigest())
    if (keys["manifestSHA256"], keys["dumpSHA256"]) != expected:
        sys.exit("The backup was modified, because its files do not belong together. Restore another backup.")
    return manifest, encrypted_keys


def check() -> None:
    with open(os.devnull, "wb") as output:
        manifest, keys = read_backup(output)
    writer = manifest["writer"]
    fields = [manifest["id"], format_releases(manifest), base64.b64encode(keys).decode(), manifest["createdAt"], writer]
    Path(os.environ["OUTPUT"]).write_text(" ".join(["backup", *fields]))


def download() -> None:
    with (work / "databases.sql.gz").open("wb") as output:
        _, keys = read_backup(output)
    # The operator restores the keys that `check` has returned.
    if base64.b64encode(keys).decode() != backup["keys"]:
        sys.exit("The backup was replaced in the storage after it was checked. Restore another backup.")


try:
    location = json.loads(os.environ["STORAGE"])
    storage = VolumeStorage(**location) if "path" in location else S3Storage(**location)
    commands = {"upload": upload, "verify": verify, "prune": prune, "list": list_backups, "check": check}
    {**commands, "download": download}[sys.argv[1]]()
except Exception as error:
    # The status quotes the end of the log, so a traceback would hide the cause.
    sys.exit(f"{type(error).__name__}: {error}")
