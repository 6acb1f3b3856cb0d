"""Lets kustomize render the charts that a kustomization lists under `helmCharts`, without downloading any."""

import os
import shlex
import tempfile
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from pathlib import Path

from capstan.survival.sources import charts, rendering
from capstan.survival.sources.rendering import Capabilities
from cluster.api.meta import Object

_HELM = """#!/bin/sh
case "$1 $2" in
  "version "*) echo v3.0.0 ;;
  "template --generate-name" | "template "[!-]*)
    shift
    unset HELM_CONFIG_HOME HELM_CACHE_HOME HELM_DATA_HOME
    exec {template} "$@" ;;
  *) echo "helm $1 $2 was not run" >&2; exit 1 ;;
esac
"""
"""kustomize gets this as its helm. Left alone it would pull charts, pass any name of a release on as an option, and
load helm's plugins from the repository. Its older releases also refuse Helm 4, which renders just as well."""


def folder_of(entry: Object, home: Path) -> Path:
    """Returns where kustomize looks for the chart of an entry before it pulls it."""
    name = str(entry.get("name"))
    if entry.get("repo") and entry.get("version"):
        home /= f"{name}-{entry['version']}"
    return Path(os.path.normpath(home / name))


def pull_command(entry: Object, chart: Path) -> str:
    folder = chart.parent.relative_to(Path.cwd()) if chart.parent.is_relative_to(Path.cwd()) else chart.parent
    return charts.pull_command(str(entry.get("name")), str(entry["repo"]), str(entry.get("version") or ""), folder)


@contextmanager
def options_for(path: Path, included: Collection[Path], capabilities: Capabilities) -> Iterator[list[str]]:
    """Yields the options of `kubectl kustomize` for the folder `path`, which includes these charts."""
    if not included:
        yield []
        return
    words = [os.path.abspath(rendering.find(path, "helm")), "template", "--skip-tests", *capabilities.as_options()]
    if any(map(charts.has_remote_schema, included)):
        words.append("--skip-schema-validation")
    with tempfile.TemporaryDirectory(prefix="capstan-") as folder:
        script = Path(folder, "helm")
        script.write_text(_HELM.format(template=shlex.join(words)), "utf-8")
        script.chmod(0o700)
        try:
            yield ["--enable-helm", f"--helm-command={script}"]
        except rendering.Failed as failure:
            # After helm's error, kustomize quotes temporary files and asks whether the script is installed.
            raise rendering.Failed(
                path, "kubectl kustomize", failure.said.partition(": unable to run: ")[0].strip()
            ) from None
