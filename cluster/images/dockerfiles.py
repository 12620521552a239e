"""Usage: dockerfiles.py WORK_DIR ARCHIVE_DIR

Renders Kolla's Dockerfiles, builds them with Buildah, and writes ARCHIVE_DIR/dockerfiles-HASH.tar. Downloads only from
Debian and PyPI. The tag of each built image is a hash of its inputs, so a second run skips it.
"""

import functools
import hashlib
import io
import json
import os
import re
import shutil
import ssl
import subprocess
import sys
import tarfile
import time
from pathlib import Path

import requests
from kolla.common.sources import SOURCES
from packaging.utils import canonicalize_name, parse_sdist_filename

RELEASE = "2026.1"
# The tests request this name, whatever the distribution.
IMAGE_NAME = f"quay.io/openstack.kolla/{{}}:{RELEASE}-ubuntu-noble"
# The instructions that match need other hosts than Debian and PyPI, and are omitted.
OMITTED_STEPS = "extrepo|/etc/kolla/apt-keys|ansible-galaxy|mariadb-docker-archive"
# These parts of other instructions depend on a vendor's package.
REPLACEMENTS = {
    " docker-ce-cli": "",
    "mkdir -p /usr/lib/rabbitmq/plugins": "ln -s /usr/lib/rabbitmq/lib/*/plugins /usr/lib/rabbitmq",
}
PYPI_NAMES = {"heat": "openstack-heat", "placement": "openstack-placement"}

here = Path(__file__).parent
work, archives = map(Path, sys.argv[1:])
buildah = ["buildah", "--root", work / "storage", "--runroot", work / "run", "--storage-driver", "overlay"]
release_inputs = (here / f"releases/{RELEASE}.in").read_text()
release_date = release_inputs.splitlines()[0].split()[-1]
pinned = dict(re.findall(r"^([-\w]+)==(\S+)", release_inputs, re.MULTILINE))


def hash_texts(*texts):
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:16]


def has_image(name):
    return subprocess.run([*buildah, "inspect", "--type=image", name], capture_output=True, check=False).returncode == 0


def list_constraints():
    """Returns the locked versions in the format of upper-constraints.txt, without the projects built from source."""
    lines = (here / f"releases/{RELEASE}.txt").read_text().splitlines()
    exempt = {*pinned, "setuptools"}
    return "".join(f"{line.replace('==', '===', 1)}\n" for line in lines if line.split("==")[0] not in exempt)


def download_source(section):
    """Returns the source archive of a section of Kolla's SOURCES: its pinned version, or that of the release date."""
    project = SOURCES[section]["location"].split("/")[-2]
    project = PYPI_NAMES.get(project, project)
    path = work / "sources" / f"{project}-{pinned.get(project, release_date)}.tar.gz"
    if path.exists():
        return path
    headers = {"Accept": "application/vnd.pypi.simple.v1+json"}
    index = requests.get(f"https://pypi.org/simple/{canonicalize_name(project)}/", headers=headers, timeout=120)
    index.raise_for_status()
    candidates = {}
    for file in index.json()["files"]:
        if re.search(r"-\d+(\.\d+)+\.tar\.gz$", file["filename"]):
            version = parse_sdist_filename(file["filename"])[1]
            if str(version) == pinned[project] if project in pinned else file["upload-time"][:10] <= release_date:
                candidates[version] = file
    file = candidates[max(candidates)]
    content = requests.get(file["url"], timeout=120).content
    if hashlib.sha256(content).hexdigest() != file["hashes"]["sha256"]:
        sys.exit(f"error: {file['filename']} has a wrong checksum. Run the script again")
    path.parent.mkdir(exist_ok=True)
    path.with_suffix(".new").write_bytes(content)
    return path.with_suffix(".new").rename(path)


def write_archives(name, context, dockerfile):
    """Writes the archives that a Dockerfile adds, and returns text that changes with their content."""
    inputs = []
    if f"ADD {name}-archive" in dockerfile and "/requirements/" in SOURCES[name]["location"]:
        constraints = list_constraints().encode()
        info = tarfile.TarInfo("requirements/upper-constraints.txt")
        info.size = len(constraints)
        with tarfile.open(context / f"{name}-archive", "w") as archive:
            archive.addfile(info, io.BytesIO(constraints))
        inputs.append(constraints.decode())
    elif f"ADD {name}-archive" in dockerfile:
        source = download_source(name)
        shutil.copyfile(source, context / f"{name}-archive")
        inputs.append(source.name)
    if "ADD plugins-archive" in dockerfile:
        sections = [each for each in SOURCES if each.startswith(f"{name}-plugin-") and "/plugins/*" in dockerfile]
        plugins = [download_source(section) for section in sections]
        with tarfile.open(context / "plugins-archive", "w") as archive:
            folder = tarfile.TarInfo("plugins")
            folder.type, folder.mode = tarfile.DIRTYPE, 0o755
            archive.addfile(folder)
            for plugin in plugins:
                with tarfile.open(plugin) as source:
                    for member in source:
                        member.name, member.uid, member.gid, member.pax_headers = f"plugins/{member.name}", 0, 0, {}
                        archive.addfile(member, source.extractfile(member) if member.isfile() else None)
        inputs += [plugin.name for plugin in plugins]
    return "\n".join(inputs)


def build_root():
    """Returns a substitute for the image debian:trixie, which only a container registry has."""
    image = "localhost/debian:trixie"
    if not has_image(image):
        context = work / "root"
        context.mkdir(exist_ok=True)
        hook = (
            'rm "$1/etc/apt/sources.list"; mkdir -p "$1/etc/apt/sources.list.d"; '
            f'cp {contexts["base"]}/debian.sources "$1/etc/apt/sources.list.d"'
        )
        options = ["--quiet", "--variant=minbase", "--mode=root", "--include=tzdata", f"--customize-hook={hook}"]
        subprocess.run(["mmdebstrap", *options, "trixie", context / "root.tar"], check=True)
        path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        run_build("debian", image, context, f"FROM scratch\nADD root.tar /\nENV PATH={path}\n")
        shutil.rmtree(context)
    return image


def run_build(name, image, context, dockerfile):
    (context / "Dockerfile").write_text(dockerfile)
    # pip trusts the CAs of the host, which may reach PyPI through a proxy. The images do not keep these mounts.
    (work / "pip.conf").write_text("[global]\ncert = /etc/pip-cas.crt\ntimeout = 120\n")
    mounts = [f"-v={work}/pip.conf:/etc/pip.conf:ro", f"-v={ssl.get_default_verify_paths().cafile}:/etc/pip-cas.crt:ro"]
    options = ["--isolation=chroot", "--format=docker", "--pull-never", *mounts]
    log, start = work / f"{name}.log", time.monotonic()
    with log.open("w") as output:
        command = [*buildah, "bud", *options, "-t", image, context]
        if subprocess.run(command, stdout=output, stderr=output, check=False).returncode != 0:
            sys.exit(f"{log.read_text()[-2000:]}\nerror: could not build {name}. See {log}")
    print(f"built {name} in {time.monotonic() - start:.0f} s", flush=True)


@functools.cache
def build(name):
    """Builds an image and its parents, and returns its local name."""
    context = contexts[name]
    rendered = re.sub(r"^ *#.*\n", "", (context / "Dockerfile").read_text(), flags=re.MULTILINE)
    first, *steps = filter(str.strip, re.sub(r"\\\n\s*", " ", rendered).splitlines())
    parent = build_root() if name == "base" else build(re.split("[/:]", first)[1])
    kept = [step for step in steps if not re.search(OMITTED_STEPS, step)]
    dockerfile = re.sub(r' build-date="\d+"', "", "\n".join([f"FROM {parent}", *kept, ""]))
    for text, replacement in REPLACEMENTS.items():
        dockerfile = dockerfile.replace(text, replacement)
    image = f"localhost/{name}:{hash_texts(dockerfile, write_archives(name, context, dockerfile))}"
    if not has_image(image):
        run_build(name, image, context, dockerfile)
    return image


def add_tree(archive, root, path):
    """Adds a directory of overlayfs, and converts its markers of deleted files to those of an image layer."""
    member = archive.gettarinfo(root / path, str(path))
    attributes = os.listxattr(root / path, follow_symlinks=False)
    if "security.capability" in attributes:
        value = os.getxattr(root / path, "security.capability")
        member.pax_headers = {"SCHILY.xattr.security.capability": value.decode(errors="surrogateescape")}
    if member.ischr() and member.devmajor == member.devminor == 0:
        member = tarfile.TarInfo(str(path.with_name(f".wh.{path.name}")))
    member.mtime = int(member.mtime)
    archive.addfile(member, io.BytesIO((root / path).read_bytes()) if member.size else None)
    if "trusted.overlay.opaque" in attributes:
        archive.addfile(tarfile.TarInfo(str(path / ".wh..wh..opq")))
    if member.isdir():
        for name in sorted(os.listdir(root / path)):
            add_tree(archive, root, path / name)


@functools.cache
def export_layers(layer):
    """Returns the archives of a layer and its parents. `buildah push` would compress the parents for each image."""
    path = work / "layers" / f"{layer}.tar"
    path.parent.mkdir(exist_ok=True)
    with tarfile.open(path, "w") as archive:
        add_tree(archive, work / "storage/overlay" / layer / "diff", Path())
    layers = json.loads((work / "storage/overlay-layers/layers.json").read_text())
    parent = next(each.get("parent") for each in layers if each["id"] == layer)
    return [*(export_layers(parent) if parent else []), str(path)]


def describe_image(name, image):
    """Returns an entry of the input of mkimage.py."""
    stored = json.loads((work / "storage/overlay-images/images.json").read_text())
    layer = next(each["layer"] for each in stored if image in each.get("names", []))
    config = json.loads(subprocess.check_output([*buildah, "inspect", "--type=image", image]))["OCIv1"]["config"]
    return {"names": [IMAGE_NAME.format(name)], "layers": export_layers(layer), "config": config}


def write_archive(images):
    path = archives / f"dockerfiles-{hash_texts(*images.values())}.tar"
    if path.exists():
        return
    for old in archives.glob("dockerfiles-*.tar"):
        old.unlink()
    entries = [describe_image(name, image) for name, image in images.items()]
    subprocess.run([here / "mkimage.py", path], input=json.dumps(entries), text=True, check=True)
    shutil.rmtree(work / "layers")
    print(f"built {path}")


names = re.findall(r"^\w\S+", (here / "names").read_text(), re.MULTILINE)
kolla_build = Path(sys.executable).with_name("kolla-build")
shutil.rmtree(work / "docker", ignore_errors=True)
options = ["--base=debian", "--template-only", f"--work-dir={work}"]
subprocess.run([kolla_build, *options, f"^({'|'.join(names)})$"], check=True, capture_output=True)
contexts = {path.parent.name: path.parent for path in (work / "docker").rglob("Dockerfile")}
write_archive({name: build(name) for name in names})
