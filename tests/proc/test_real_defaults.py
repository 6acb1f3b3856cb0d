"""Each timer that is named after a real program's setting has that program's default in the profile `kubernetes`.

The programs only print their settings. They run in a network namespace of their own, which has no way out.
"""

import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from capstan.scenario.generated.other_defaults import OTHER_DEFAULTS
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from cluster.config import timers
from cluster.config.spec import PROFILES
from cluster.config.timers import TIMERS
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.slow

Settings = Iterator[tuple[str, Any]]
_ISOLATED = ("unshare", "--map-root-user", "--net")


def output(folder: Path, *command: str, status: int = 0) -> str:
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "TMPDIR": str(folder)}
    done = subprocess.run([*_ISOLATED, *command], cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == status, done.stderr
    return done.stdout + done.stderr


def flags(program: str, folder: Path) -> Settings:
    yield from re.findall(r"^ +--([a-z-]+) .*\(default ([\d.hms]+)\)", output(folder, program, "--help"), re.MULTILINE)


def fields(value: Any) -> Settings:
    """Yields the fields of a configuration at any depth."""
    if isinstance(value, dict):
        yield from value.items()
        value = list(value.values())
    for inner in value if isinstance(value, list) else ():
        yield from fields(inner)


def of_scheduler(program: str, folder: Path) -> Settings:
    output(folder, program, "--master=https://127.0.0.1:1", "--secure-port=0", "--write-config-to=written.yaml")
    yield from fields(yaml.safe_load((folder / "written.yaml").read_text()))
    yield from flags(program, folder)


def of_kubelet(program: str, folder: Path) -> Settings:
    """A kubelet logs its configuration, and then refuses to watch a lock that has no file, before it starts."""
    settings = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "featureGates": {"KubeletCrashLoopBackOffMax": True},  # without it, maxContainerRestartPeriod stays empty
        "volumePluginDir": str(folder / "plugins"),
    }
    (folder / "settings.json").write_text(json.dumps(settings))
    paths = (f"--cert-dir={folder}/certificates", f"--root-dir={folder}/root")
    log = output(folder, program, "--config=settings.json", *paths, "-v=5", "--exit-on-lock-contention", status=1)
    assert "no lock file specified" in log
    yield from fields(json.loads(log.partition("configuration=<")[2].partition("\n >")[0]))


def of_etcd(program: str, folder: Path) -> Settings:
    for flag, number in re.findall(r"^ +--([a-z-]+) '(\d+)'", output(folder, program, "--help"), re.MULTILINE):
        yield flag, f"{number}ms"


def of_kubectl(program: str, folder: Path) -> Settings:
    yield from re.findall(r"--([a-z-]+)='(\w+)'", output(folder, program, f"--kubeconfig={os.devnull}", "options"))


READERS: dict[str, Callable[[str, Path], Settings]] = {
    "kube-apiserver": flags,
    "kube-controller-manager": flags,
    "kube-scheduler": of_scheduler,
    "kubelet": of_kubelet,
    "etcd": of_etcd,
    "kubectl": of_kubectl,
}


def defaults(program: str, settings: Settings) -> Iterator[tuple[str, float]]:
    """Yields the timers that these settings name, with their values as Capstan counts them."""
    for word, value in settings:
        for name in timers_named(word, program):
            if word == "node-eviction-rate":
                yield name, 1 / float(value)
            else:
                yield name, parse_duration(value)


def timers_named(word: str, program: str) -> list[str]:
    if (program, word) == ("kube-apiserver", "request-timeout"):  # another timer, as the manual's table says
        return []
    try:
        names = timers.names_of(word)
    except UsageError:
        return []
    return [name for name in names if len(names) == 1 or TIMERS[name].source == program]


@pytest.mark.parametrize("program", sorted({timer.source for timer in TIMERS.values()} - {""}))
def test_the_profile_has_the_defaults_of_the_program(program: str, tmp_path: Path) -> None:
    require_kubernetes(program, "unshare")
    if subprocess.run([*_ISOLATED, "true"], capture_output=True).returncode:
        pytest.skip("this machine allows no network namespace")
    real = list(defaults(program, READERS[program](program, tmp_path)))
    assert {name for name, _ in real} >= {name for name, timer in TIMERS.items() if timer.source == program}
    for name, value in real:
        assert TIMERS[name].source, f"{program} has {name}, so the table of timers should say so"
        ours = timers.value_of(PROFILES["kubernetes"], name)
        if name in OTHER_DEFAULTS:
            assert OTHER_DEFAULTS[name].real == value != ours, name
        else:
            assert ours == pytest.approx(value), name
