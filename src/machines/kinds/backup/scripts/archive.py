"""Stores, verifies, prunes and reads encrypted backups. ADR 49 describes the format.

Usage: archive.py upload|verify|prune|check|download

$BACKUP is the JSON description of the backup. $STORAGE is the JSON form of `spec.storage.s3`, or `{"path": ...}`.
$SECRETS has the directories `encryption` and `s3`. $WORK holds the plain dump. `check` writes its result to $OUTPUT.
"""

import base64
import hashlib
import io
import json
import os
import shutil
import sys
import zlib
from collections.abc import Iterator
from contextlib import closing
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

FORMAT = 1
DUMP, KEYS, MANIFEST = "databases.sql.gz.enc", "keys.json.enc", "manifest.json"
# The manifest has this name until the backup is verified.
UNVERIFIED = "unverified.json"
CHUNK_BYTES, TAG_BYTES = 1 << 20, 16
OAEP = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)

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


def encrypt(source: Any, public_key: Any) -> Iterator[bytes]:
    key = AESGCM.generate_key(256)
    yield public_key.encrypt(key, OAEP)
    for nonce, chunk in read_chunks(source, CHUNK_BYTES):
        yield AESGCM(key).encrypt(nonce, chunk, None)


def decrypt(source: Any, private_key: Any) -> Iterator[bytes]:
    try:
        key = private_key.decrypt(read_exactly(source, (private_key.key_size + 7) // 8), OAEP)
        for nonce, chunk in read_chunks(source, CHUNK_BYTES + TAG_BYTES):
            yield AESGCM(key).decrypt(nonce, chunk, None)
    except (ValueError, InvalidTag):
        sys.exit("The backup is corrupt, because it cannot be decrypted. Restore another backup.")


def fingerprint(public_key: Any) -> str:
    der = public_key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(der).hexdigest()


def checksum(source: Any) -> str:
    digest = hashlib.sha256()
    while chunk := source.read(CHUNK_BYTES):
        digest.update(chunk)
    return digest.hexdigest()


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


def verify_checksums(manifest: Any, names: set[str]) -> None:
    for file in (DUMP, KEYS):
        name = f"{manifest['id']}/{file}"
        if name not in names:
            sys.exit(f"The backup is incomplete, because {name} is missing.")
        with storage.read(name) as source:
            if checksum(source) != manifest["sha256"][file]:
                sys.exit(f"The backup is corrupt, because {name} does not match the checksum in its manifest.")


def upload() -> None:
    try:
        public_key = serialization.load_pem_public_key((secrets / "encryption/public.pem").read_bytes())
    except ValueError:
        public_key = None
    if not isinstance(public_key, rsa.RSAPublicKey) or not 2048 <= public_key.key_size <= 4096:
        sys.exit("public.pem must be an RSA public key with 2048 to 4096 bits.")
    if f"{backup['id']}/{MANIFEST}" in storage.list():
        return
    keys = {secret.name: {key.name: key.read_text() for key in secret.iterdir()} for secret in work.glob("keys/*")}
    revisions: dict[str, list[str]] = {}
    for database, revision in (line.split() for line in (work / "revisions").read_text().splitlines() if line):
        revisions.setdefault(database, []).append(revision)
    checksums = {}
    with (work / "databases.sql.gz").open("rb") as dump:
        for file, source in {DUMP: dump, KEYS: io.BytesIO(json.dumps(keys).encode())}.items():
            with (work / file).open("w+b") as encrypted:
                encrypted.writelines(encrypt(source, public_key))
                encrypted.seek(0)
                checksums[file] = checksum(encrypted)
    cloud_id_file = work / "cloud-id"
    manifest = {
        "format": FORMAT,
        **{field: backup[field] for field in ("id", "controlPlane", "series", "releases")},
        "createdAt": datetime.fromtimestamp(cloud_id_file.stat().st_mtime, timezone.utc).isoformat("T", "milliseconds"),
        "cloudID": cloud_id_file.read_text().strip(),
        "schemaRevisions": revisions,
        "publicKeySHA256": fingerprint(public_key),
        "sha256": checksums,
    }
    # Written first, so that `prune` can identify an interrupted upload.
    write_json(f"{backup['id']}/{UNVERIFIED}", manifest)
    for file in checksums:
        with (work / file).open("rb") as encrypted:
            storage.write(f"{backup['id']}/{file}", encrypted)


def verify() -> None:
    names, unverified = storage.list(), f"{backup['id']}/{UNVERIFIED}"
    manifest = read_json(unverified if unverified in names else f"{backup['id']}/{MANIFEST}")
    verify_checksums(manifest, names)
    if unverified in names:
        write_json(f"{backup['id']}/{MANIFEST}", manifest)
        storage.delete(unverified)


def prune() -> None:
    """Deletes old backups of the same series and cloud. Fails unless this backup is verified."""
    names = storage.list()
    own = read_json(f"{backup['id']}/{MANIFEST}")

    def list_older(file: str) -> list[str]:
        return [
            other["id"]
            for other in read_manifests(names, file)
            if all(other.get(field) == own[field] for field in ("series", "cloudID"))
            and other["createdAt"] < own["createdAt"]
        ]

    verified = list_older(MANIFEST)
    kept = verified[::-1][: backup["keep"] - 1]
    for backup_id in {*verified, *list_older(UNVERIFIED)} - {*kept}:
        if backup_id in verified:
            # An interrupted deletion must leave an unverified backup, which the next run deletes.
            write_json(f"{backup_id}/{UNVERIFIED}", read_json(f"{backup_id}/{MANIFEST}"))
            names.add(f"{backup_id}/{UNVERIFIED}")
        for name in (f"{backup_id}/{file}" for file in (MANIFEST, DUMP, KEYS, "partial", UNVERIFIED)):
            if name in names:
                storage.delete(name)
        print("Deleted backup", backup_id)


def open_backup() -> tuple[Any, Any]:
    """Returns the manifest of the requested or the latest backup, and the private key that decrypts it."""
    names = storage.list()
    manifests = read_manifests(names, MANIFEST)
    matching = [manifest for manifest in manifests if backup.get("id") in (None, manifest["id"])]
    if not matching:
        newest = ", ".join(manifest["id"] for manifest in manifests[::-1][:5]) or "none"
        sys.exit(
            f"The storage has no matching backup of a control plane named {backup['controlPlane']}. Check "
            f"spec.storage, spec.controlPlaneRef and spec.backupID. The newest backups with this name are: {newest}."
        )
    manifest = matching[-1]
    if manifest["format"] != FORMAT:
        sys.exit(f"Backup {manifest['id']} has an unknown format. Upgrade the operator.")
    try:
        private_key = serialization.load_pem_private_key((secrets / "encryption/private.pem").read_bytes(), None)
    except (ValueError, TypeError):
        sys.exit("private.pem must be a private key without a passphrase.")
    if fingerprint(private_key.public_key()) != manifest["publicKeySHA256"]:
        sys.exit(f"Backup {manifest['id']} was encrypted for another key. Store the matching key as private.pem.")
    verify_checksums(manifest, names)
    return manifest, private_key


def check() -> None:
    manifest, private_key = open_backup()
    with storage.read(f"{manifest['id']}/{DUMP}") as source:
        inflater = zlib.decompressobj(wbits=31)
        for chunk in decrypt(source, private_key):
            while chunk:
                inflater.decompress(chunk, CHUNK_BYTES)
                chunk = inflater.unconsumed_tail
        inflater.flush()
    if not inflater.eof:
        sys.exit("The backup is corrupt, because its dump is truncated. Restore another backup.")
    with storage.read(f"{manifest['id']}/{KEYS}") as source:
        encrypted_keys = source.read()
    json.loads(b"".join(decrypt(io.BytesIO(encrypted_keys), private_key)))
    releases = ",".join(f"{service}={release}" for service, release in manifest["releases"].items())
    keys = base64.b64encode(encrypted_keys).decode()
    Path(os.environ["OUTPUT"]).write_text(f"backup {manifest['id']} {releases} {keys}")


def download() -> None:
    manifest, private_key = open_backup()
    with storage.read(f"{manifest['id']}/{DUMP}") as source, (work / "databases.sql.gz").open("wb") as dump:
        dump.writelines(decrypt(source, private_key))


try:
    location = json.loads(os.environ["STORAGE"])
    storage = VolumeStorage(**location) if "path" in location else S3Storage(**location)
    {"upload": upload, "verify": verify, "prune": prune, "check": check, "download": download}[sys.argv[1]]()
except Exception as error:
    # The status quotes the end of the log, so a traceback would hide the cause.
    sys.exit(f"{type(error).__name__}: {error}")
