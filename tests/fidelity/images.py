"""Builds the image of the drawn applications, that of the stories, and the one that holds a real pod's namespaces."""

import shutil
import subprocess
from pathlib import Path

from tests.debian_images import Layer, docker_archive
from tests.fidelity.applications import IMAGE, Program

SANDBOX = "sandbox:1"
WEB_SERVER = "nginx:1"
"""Capstan has a built-in server of this name. On Kubernetes the same name is given to our own program."""


def build_images(folder):
    """Returns the archives, that of the applications first."""
    program = folder / "program"
    subprocess.run(["gcc", "-static", "-O1", "-o", program, Path(__file__).with_name("program.c")], check=True)
    busybox = Layer().copy(shutil.which("busybox"), "bin/sleep").bytes()
    own = Layer().copy(program, "program")
    serving = ["/program", *Program(start=0, crashes=0, ignores_sigterm=False).arguments(80)]
    archives = {
        folder / "program.tar": docker_archive(IMAGE, [busybox, own], Entrypoint=["/program"], Env=["PATH=/bin"]),
        folder / "web.tar": docker_archive(WEB_SERVER, [busybox, own], Entrypoint=serving, Env=["PATH=/bin"]),
        folder / "sandbox.tar": docker_archive(SANDBOX, [busybox], Entrypoint=["/bin/sleep", "1000d"]),
    }
    for path, data in archives.items():
        path.write_bytes(data)
    return list(archives)
