"""Makes a real image of this machine's Redis, so that a benchmark needs no download."""

import hashlib
import io
import json
import re
import subprocess
import tarfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from nodes.images.oci import this_platform

MOUNT_POINTS = ("dev", "proc", "tmp")
"""Empty folders that the image needs as mount points, because bubblewrap cannot make them in a read-only root."""


def write_archive(file: Path, name: str, programs: Sequence[str]) -> None:
    """Writes what `docker save` would for an image of one layer, with the programs in /bin and their libraries."""
    linked = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    sources = {f"bin/{Path(path).name}": path for path in programs}
    sources |= {path[1:]: path for path in re.findall(r"(/\S+) \(0x", linked)}
    layer = _tar({path: Path(source).read_bytes() for path, source in sources.items()}, MOUNT_POINTS)
    system, architecture = this_platform().split("/")
    root = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    config = {"os": system, "architecture": architecture, "config": {"Env": ["PATH=/bin"]}, "rootfs": root}
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    documents = {"config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    file.write_bytes(_tar({"layer.tar": layer, **documents}))


def _tar(files: Mapping[str, bytes], folders: Sequence[str] = ()) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for path, data in {**dict.fromkeys(folders, b""), **files}.items():
            entry = tarfile.TarInfo(path)
            entry.type, entry.mode, entry.size = (
                tarfile.DIRTYPE if path in folders else tarfile.REGTYPE,
                0o755,
                len(data),
            )
            tar.addfile(entry, io.BytesIO(data))
    return buffer.getvalue()
