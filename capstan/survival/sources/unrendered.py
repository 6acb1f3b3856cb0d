"""Tells which helmfiles, Jsonnet files and packaged charts of a folder install something that was not read."""

import os
import re
import shlex
from collections.abc import Iterable, Sequence
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.sources import charts, packages
from capstan.survival.sources.folders import beginning_of
from capstan.survival.sources.installations import Rank, rank_of
from capstan.survival.sources.left_out import Account, Reason, Unusable
from capstan.survival.sources.variants import is_workload
from cluster.api.meta import name_of
from cluster.base.program import program

_KIND = "(?:deployment|statefulset|daemonset)"
_WORKLOAD = re.compile(
    rf"""\bkind['"]?:\s*['"]{_KIND}['"](?:[^}}]*?\bname['"]?:\s*['"]([\w.-]+)['"])?"""
    rf"""|\b{_KIND}(?:\.new)?\((?:\s*(?:name\s*=\s*)?['"]([\w.-]+)['"])?""",
    re.IGNORECASE,
)
"""A workload in Jsonnet, written out or made by a library, with its name unless that is computed."""
_IMPORT = re.compile(r"""\bimport\s*['"]([\w./@-]+sonnet)['"]""")
_COMMENT = re.compile(r"^[ \t]*(?://|#).*", re.MULTILINE)
_FOR_MONITORING = re.compile("grafonnet|grafana-builder|dashboard|mixin", re.IGNORECASE)


class Unrendered:
    """Accounts for the files of other tools, given the `manifests` that were read."""

    def __init__(self, manifests: Sequence[Manifest], account: Account) -> None:
        self._account = account
        self._workloads = {name_of(each.object) for each in manifests if is_workload(each.object)}
        self._sources = set(map(_real, {each.source for each in manifests}))
        self._charts = set(map(_chart_name, filter(charts.is_chart, self._sources)))

    def account_for(self, files: Iterable[Path], top: Path) -> None:
        ranks = {file: rank_of(file, top) for file in sorted(files, key=_version, reverse=True)}
        last = Rank.UNMARKED if Rank.PRODUCTION in ranks.values() else Rank.STAGING
        for file, rank in ranks.items():
            if self._account.scope.excludes(file):
                self._account.leave_out(file, Reason.EXCLUDED)
            elif rank <= last and (error := self._lack(file, top)):
                self._account.leave_out(file, error.reason, error=error)
            else:
                self._account.leave_out(file, Reason.PACKAGED if charts.is_chart(file) else Reason.NOTHING_MORE)

    def _lack(self, file: Path, top: Path) -> Unusable | None:
        if charts.is_chart(file):
            return self._of_package(file)
        return self._of_jsonnet(file, top) if file.suffix == ".jsonnet" else self._of_helmfile(file)

    def _of_package(self, file: Path) -> Unusable | None:
        name = _chart_name(file)
        if name in self._charts or packages.installs_nothing(file):
            return None
        self._charts.add(name)  # its earlier versions follow
        command = f"{program()} survive {shlex.quote(charts.as_argument(file))}"
        text = "it is a packaged chart, which is read only if you name it"
        return Unusable(Reason.UNRENDERED, text, place=str(file), command=command)

    def _of_helmfile(self, file: Path) -> Unusable | None:
        """A helmfile is a template, and so need not be YAML."""
        text = beginning_of(file)
        used = re.findall(r"""^(?!\s*#).*?\bchart: *["']?([^\s"',}]+)""", text, re.MULTILINE)
        has_others = re.search(r"^helmfiles:", text, re.MULTILINE)
        if used and not has_others and all(self._has_chart(name, file.parent) for name in used):
            return None
        ranks = {name: rank_of(Path(name), Path()) for name in _environments_in(text)} or {"default": Rank.UNMARKED}
        best = min(ranks, key=ranks.__getitem__)
        if ranks[best] >= Rank.DEVELOPMENT:
            return None
        return _piped(file, "it is a helmfile", "helmfile", f"--file={file}", f"--environment={best}", "template")

    def _has_chart(self, name: str, folder: Path) -> bool:
        if os.path.exists(folder / name):
            return _real(folder / name) in self._sources
        return name.rpartition("/")[2] in self._charts

    def _of_jsonnet(self, file: Path, top: Path) -> Unusable | None:
        if "vendor" in file.relative_to(top).parts or _real(file.with_suffix(".yaml")) in self._sources:
            return None
        project = next((above for above in file.parents if os.path.exists(above / "jsonnetfile.json")), file.parent)
        libraries = [folder for folder in (project / "lib", project / "vendor") if os.path.isdir(folder)]
        text, absent = _with_imports(file, libraries)
        unknown = [name for name in absent if not _FOR_MONITORING.search(name)]
        names = set(map("".join, _WORKLOAD.findall(text)))
        if names and names <= self._workloads:
            return None
        is_tanka = file.name == "main.jsonnet" and "tanka" in text + beginning_of(file.with_name("spec.json"))
        if is_tanka and (names or not _FOR_MONITORING.search(text)):
            words = "tk", "show", "--dangerous-allow-redirect", charts.as_argument(file.parent)
            return _piped(file, "it is an environment of Tanka", *words)
        if names:
            # Unlike jsonnet itself, kubecfg finds the objects in a result of any shape.
            options = [f"--jpath={folder}" for folder in libraries]
            return _piped(file, "it has workloads in Jsonnet", "kubecfg", "show", *options, charts.as_argument(file))
        if not unknown:
            return None
        reason = f"it imports {unknown[0]}, which is not on the disk and may make workloads"
        remedy = f"put that library into {project / 'vendor'}, as `jb install` does"
        return Unusable(Reason.UNRENDERED, reason, place=str(file), remedy=remedy)


def _piped(file: Path, text: str, *words: str) -> Unusable:
    command = f"{shlex.join(words)} | {program()} survive -"
    return Unusable(Reason.UNRENDERED, f"{text}, which Capstan does not render", place=str(file), command=command)


def _environments_in(helmfile: str) -> list[str]:
    block = "".join(re.findall(r"^environments:.*\n((?:[ #{].*\n|\r?\n)*)", helmfile + "\n", re.MULTILINE))
    keys = re.findall(r"""^( +)["']?(\w[\w.-]*)["']?:""", block, re.MULTILINE)
    return [name for indent, name in keys if indent == keys[0][0]]


def _with_imports(file: Path, libraries: Sequence[Path]) -> tuple[str, list[str]]:
    """Returns the text of a file with all that it imports, and the imports that are not on the disk."""
    texts: dict[Path, str] = {}
    waiting, absent = [file], []
    for each in map(_real, waiting):
        if each in texts:
            continue
        texts[each] = beginning_of(each)
        for name in _IMPORT.findall(_COMMENT.sub("", texts[each])):
            places = [folder / name for folder in (each.parent, *libraries) if os.path.isfile(folder / name)]
            waiting += places
            if not places:
                absent.append(name)
    return "\n".join(texts.values()), absent


def _chart_name(chart: Path) -> str:
    return str(charts.description(chart).get("name")) if chart.is_dir() else packages.chart_name(chart)


def _version(file: Path) -> list[int]:
    return list(map(int, re.findall(r"\d+", file.name)))


def _real(path: Path | str) -> Path:
    return Path(os.path.realpath(path))
