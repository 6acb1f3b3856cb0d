"""Installs a scenario's charts with the user's own helm, so that hooks, `lookup` and the folder crds work as usual."""

import asyncio
import json
import math
import os
import re
import shutil
import tempfile
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from capstan.execution.user_programs.kept_command import write_copies
from capstan.scenario.model import Chart, Scenario
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.inputs import Inputs, place_of

_MARGIN = 30.0
"""Seconds beyond a chart's limit after which helm is killed. Its own timeout is for each step, and gives the reason."""
_MOST_SAID = 2000
_OF_OWN_METADATA = re.compile(r"[\w.]*metadata\.(?:annotations|labels)\[(?:metrics\.)?capstan\.dev/.*")
"""A warning of the apiserver, within a line of helm's log. Helm's other warnings may quote the chart's values."""


def refuse_impossible(scenario: Scenario) -> None:
    """Raises UsageError if helm or a file of a chart is missing."""
    folder = Path(scenario.folder)
    for chart in scenario.shape.charts:
        if shutil.which("helm") is None:
            remedy = "install helm, or name manifests that you have rendered under cluster.objects"
            raise UsageError("a chart needs helm, which is not on the PATH", place=chart.place, remedy=remedy)
        is_local = chart.chart.startswith((".", "/")) or "/" not in chart.chart  # REPOSITORY/NAME has one
        for name in (*[chart.chart] * is_local, *chart.files):
            if not scenario.inputs.program(folder / name) and not (folder / name).exists():
                remedy = f"a path from the scenario's folder, {folder}"
                raise UsageError(f"there is no file or folder {name!r}", place=chart.place, remedy=remedy)


def command(chart: Chart) -> list[str]:
    """Returns helm's command, which reads the inline values from its standard input."""
    options = [f"--namespace={chart.namespace}", "--create-namespace", f"--timeout={math.ceil(chart.within)}s"]
    options += ["--wait"] * chart.wait + [f"--version={chart.version}"] * bool(chart.version)
    options += [f"--values={name}" for name in (*chart.files, "-")]
    return ["helm", "upgrade", "--install", *options, "--", chart.release, chart.chart]


def _environment(kubeconfig: Path) -> dict[str, str]:
    if not kubeconfig.is_file():  # helm would then ask whatever listens on localhost:8080
        raise StatusError("NotFound", f"helm needs {kubeconfig}, which is missing")
    # These variables would lead helm to another cluster, in spite of the kubeconfig.
    env = {name: value for name, value in os.environ.items() if not name.startswith("HELM_KUBE")}
    return env | {"KUBECONFIG": str(kubeconfig.absolute())}


async def install(chart: Chart, folder: str, kubeconfig: Path, inputs: Inputs | None = None) -> list[str]:
    """Returns the apiserver's warnings about ignored annotations and labels of capstan.dev.

    Raises StatusError with helm's own words if it fails, and TimeoutError if it does not end."""
    with tempfile.TemporaryDirectory(prefix="capstan-") as root:

        def copy_of(name: str) -> str:
            files = inputs.program(Path(folder, name)) if inputs else {}
            write_copies(files, root)
            return root + place_of(Path(folder, name)) if files else name

        copied = replace(chart, chart=copy_of(chart.chart), files=tuple(map(copy_of, chart.files)))
        status, log = await _run(copied, _existing(folder, root), kubeconfig)
    log = log.replace(root, "")
    if status:
        said = " ".join(log[-_MOST_SAID:].split())
        raise StatusError("BadRequest", f"{chart.place}: helm could not install {chart.release}: {said}")
    return warnings_in(log)


def _existing(folder: str, otherwise: str) -> str:
    return folder if os.path.isdir(folder or ".") else otherwise


async def _run(chart: Chart, folder: str, kubeconfig: Path) -> tuple[int | None, str]:
    """Returns helm's exit status and its log."""
    pipe, env = asyncio.subprocess.PIPE, _environment(kubeconfig)
    helm = await asyncio.create_subprocess_exec(
        *command(chart), stdin=pipe, stdout=asyncio.subprocess.DEVNULL, stderr=pipe, cwd=folder or None, env=env
    )
    try:
        async with asyncio.timeout(chart.within + _MARGIN):
            _, errors = await helm.communicate(json.dumps(chart.values).encode())
    except TimeoutError:
        raise TimeoutError(f"{chart.place}: helm did not install {chart.release} within {chart.within:g} s") from None
    finally:
        with suppress(ProcessLookupError):
            helm.kill()
        await helm.wait()
    return helm.returncode, errors.decode(errors="replace")


def warnings_in(log: str) -> list[str]:
    """Newer releases of helm put each warning in quotes."""
    return list(dict.fromkeys(found.removesuffix('"') for found in _OF_OWN_METADATA.findall(log)))
