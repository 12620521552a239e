#!/usr/bin/env python3
"""Usage: mkimage.py OUT.tar < images.json

Writes an image archive that a container runtime can import. Requires no registry or daemon. Shared layers are stored once.
images.json: [{"names": ["a:1"], "layers": ["rootfs.tar"], "config": {"User": "", "Entrypoint": [], "Cmd": [], "Env": []}}]"""
import hashlib, io, json, os, platform, sys, tarfile

out, images, epoch = sys.argv[1], json.load(sys.stdin), "1970-01-01T00:00:00Z"
architecture = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]


def hash_file(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


digests = {path: hash_file(path) for path in dict.fromkeys(layer for image in images for layer in image["layers"])}
with tarfile.open(out + ".new", "w") as archive:

    def add_file(name, data):
        info = tarfile.TarInfo(name)
        info.size = len(data)
        archive.addfile(info, io.BytesIO(data))

    for path, sha in digests.items():
        info = tarfile.TarInfo(f"{sha}/layer.tar")
        info.size = os.path.getsize(path)
        with open(path, "rb") as file:
            archive.addfile(info, file)
    manifest = []
    for image in images:
        ids = [digests[layer] for layer in image["layers"]]
        config = json.dumps({"created": epoch, "architecture": architecture, "os": "linux", "config": {k: v for k, v in image["config"].items() if v},
                             "rootfs": {"type": "layers", "diff_ids": [f"sha256:{sha}" for sha in ids]}, "history": [{"created": epoch} for _ in ids]}).encode()
        name = hashlib.sha256(config).hexdigest() + ".json"
        add_file(name, config)
        manifest.append({"Config": name, "RepoTags": image["names"], "Layers": [f"{sha}/layer.tar" for sha in ids]})
    add_file("manifest.json", json.dumps(manifest).encode())
os.rename(out + ".new", out)
