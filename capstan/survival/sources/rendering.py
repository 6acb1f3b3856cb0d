"""Runs the user's helm or kubectl to render a folder."""

import os
import re
import shutil
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from capstan.survival.sources.left_out import Reason, Unusable
from cluster.api import version
from cluster.api.schemas.conversion import served_versions
from cluster.base.errors import UsageError

_PATIENCE = 120.0
"""Seconds that helm or kubectl may take."""
_FOR_HELM_ONLY = "Use --debug flag to render out invalid YAML"
_COMPUTED_KINDS = {
    "authentication.k8s.io/v1": ("SelfSubjectReview", "TokenReview"),
    "authorization.k8s.io/v1": (
        "SelfSubjectAccessReview",
        "SelfSubjectRulesReview",
        "SubjectAccessReview",
        "LocalSubjectAccessReview",
    ),
    "metrics.k8s.io/v1beta1": ("NodeMetrics", "PodMetrics"),
    "metrics.k8s.io/v1": ("NodeMetrics", "PodMetrics"),
    "v1": ("Binding",),
}
"""The kinds that the apiserver serves besides those that it stores."""


@dataclass(frozen=True, slots=True)
class Capabilities:
    """What the user tells charts about their cluster: its version, and the APIs that it has besides ours."""

    kube_version: str = ""
    api_versions: Sequence[str] = ()

    def __post_init__(self) -> None:
        if self.kube_version and not re.fullmatch(r"v?\d+\.\d+(\.\d+)?([-+][\w.+-]+)?", self.kube_version):
            text = f"{self.kube_version!r} is no version of Kubernetes"
            raise UsageError(text, place="--kube-version", remedy="write it like 1.33.0")

    def as_options(self) -> list[str]:
        apis = [f"--api-versions={name}" for name in (*_served_apis(), *self.api_versions)]
        return [f"--kube-version={self.kube_version or version.RELEASE}", *apis]


def _served_apis() -> list[str]:
    """Returns what a chart finds in .Capabilities.APIVersions when it is installed in one of our clusters."""
    names = set()
    for kind in served_versions():
        names |= {kind.api_version, f"{kind.api_version}/{kind.kind}"}
    for api_version, kinds in _COMPUTED_KINDS.items():
        names |= {api_version, *(f"{api_version}/{name}" for name in kinds)}
    return sorted(names)


class Failed(Unusable):
    """The program has ended with an error, and has written `said`."""

    def __init__(self, path: Path, command: str, said: str) -> None:
        super().__init__(Reason.NOT_RENDERED, f"it does not render; `{command}` says:\n{said[-2000:]}", place=str(path))
        self.said = said


def find(path: Path, program: str) -> str:
    """Returns the file of a program that `path` needs. Raises Unusable if it is not installed."""
    if (found := shutil.which(program)) is None:
        text = f"rendering it needs {program}, which is not on the PATH"
        remedy = f"install {program}, or name manifests that you have rendered"
        raise Unusable(Reason.NO_PROGRAM, text, place=str(path), remedy=remedy)
    return found


def render(path: Path, program: str, *words: str) -> str:
    """Returns what the program prints. Raises Unusable if it is not installed, fails or does not end."""
    found = find(path, program)
    # Rendering needs no cluster, and must not reach the one of the user's kubeconfig.
    environment = {**os.environ, "KUBECONFIG": os.devnull}
    command = f"{program} {words[0]}"
    try:
        done = subprocess.run(
            [found, *words], stdin=subprocess.DEVNULL, capture_output=True, env=environment, timeout=_PATIENCE
        )
    except subprocess.TimeoutExpired:
        text = f"`{command}` did not end within {_PATIENCE:g} s"
        raise Unusable(Reason.NOT_RENDERED, text, place=str(path)) from None
    if done.returncode:
        raise Failed(path, command, done.stderr.decode(errors="replace").replace(_FOR_HELM_ONLY, "").strip())
    return done.stdout.decode(errors="replace")
