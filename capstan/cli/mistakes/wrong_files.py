"""Recognizes a file that was given to a command for another sort of file, and names the command that takes it."""

import shlex
from collections.abc import Iterator
from enum import Enum
from pathlib import Path

from capstan.cli.mistakes.answers import Answers
from capstan.cli.typed_line import TypedLine
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching

_MAX_BYTES = 1 << 20
"""Advice is not worth the wait for parsing a larger file."""
_EXPERIMENTS = ("chaos-mesh.org", "litmuschaos.io", "argoproj.io")
"""Objects of these groups may be manifests as well as scenarios."""


class Sort(Enum):
    """What a file or folder holds, with the answer in which FILE stands for its name."""

    SCENARIO = "a scenario", "`{run FILE}` runs it"
    MANIFESTS = "Kubernetes manifests", "`{apply -f FILE}` deploys them, and `{survive FILE}` tests them under faults"
    CHART = "a Helm chart", "`{survive FILE}` tests it, and `helm template FILE | {apply -f -}` deploys it"
    KUSTOMIZE = "a kustomization", "`{survive FILE}` tests it, and `kubectl kustomize FILE | {apply -f -}` deploys it"
    COMPOSE = "a Compose file", "Capstan takes Kubernetes manifests, which `kompose convert -f FILE` makes of it"
    KIND = "a configuration of kind", "describe the cluster with options, such as `{up --masters 1 --workers 2}`"
    DOCKERFILE = "a Dockerfile", "`{image build -t NAME -f FILE .}` builds its image"


_SCENARIO = "a scenario", (Sort.SCENARIO,)
_MANIFESTS = "manifests", (Sort.MANIFESTS,)
_ARGUMENTS: dict[str, tuple[str, tuple[Sort, ...]]] = {
    **dict.fromkeys(("run", "scenario check", "scenario show", "scenario convert"), _SCENARIO),
    "hunt": ("a scenario", (Sort.SCENARIO, Sort.MANIFESTS)),  # it has its own answer to manifests
    "survive": ("manifests", (Sort.MANIFESTS, Sort.CHART, Sort.KUSTOMIZE)),
    "check": ("a history or the folder of a run", ()),
    **dict.fromkeys(("replay", "report"), ("the folder of a run", ())),
}
"""What commands take as their arguments, in words and as sorts. The option -f takes manifests everywhere."""


def wrong_file(answers: Answers, place: str = "") -> UsageError | None:
    """Returns the error for the first file of the command line that is of another sort than the command takes there.

    `place` is that of an error which has been raised. Other files do not count then, or they would hide that error."""
    for name, wanted, sorts in _files(answers.line):
        is_meant = not place or place.startswith((name, str(Path(name))))
        if is_meant and (sort := sort_of(Path(name))) and sort not in sorts:
            return UsageError(f"it holds {sort.value[0]}, not {wanted}", place=name, remedy=use_of(sort, name, answers))
    return None


def use_of(sort: Sort, name: str, answers: Answers) -> str:
    """Says what can be done with a file."""
    # The name is put in last, so that braces in it stay text.
    return answers.fill(sort.value[1].replace("FILE", "_FILE_")).replace("_FILE_", shlex.quote(name))


def _files(line: TypedLine) -> Iterator[tuple[str, str, tuple[Sort, ...]]]:
    if line.name in _ARGUMENTS:
        yield from ((name, *_ARGUMENTS[line.name]) for at, name in enumerate(line.arguments) if line.argument_at(at))
    yield from ((name, *_MANIFESTS) for name in line.values("--filename"))


def sort_of(path: Path) -> Sort | None:
    """Returns None unless the sort is certain."""
    try:
        if path.is_dir():
            return _sort_of_folder(path)
        if not path.is_file() or path.stat().st_size > _MAX_BYTES:
            return None
        if path.name.startswith(("Dockerfile", "Containerfile")) and path.suffix not in (".yaml", ".yml", ".json"):
            return Sort.DOCKERFILE
        nodes = reader.parse_manifest(reader.read_text(path), str(path)).documents
        sorts = {_sort_of_document(reader.value_of(node, str(path))) for node in nodes}
    except UsageError, OSError, ValueError:
        return None
    return sorts.pop() if len(sorts) == 1 else None


def _sort_of_folder(folder: Path) -> Sort | None:
    if (folder / "Chart.yaml").is_file():
        return Sort.CHART
    if (folder / "kustomization.yaml").is_file():
        return Sort.KUSTOMIZE
    if (folder / "run.json").exists():  # a run keeps copies of its manifests
        return None
    sorts = {sort_of(file) for file in matching(folder, "*.y*ml") if file.is_file()}
    return Sort.MANIFESTS if sorts == {Sort.MANIFESTS} else None


def _sort_of_document(document: object) -> Sort | None:
    if not isinstance(document, dict):
        return None
    if "capstan" in document:
        return Sort.SCENARIO
    if "apiVersion" not in document or "kind" not in document:
        return Sort.COMPOSE if isinstance(document.get("services"), dict) else None
    group = str(document["apiVersion"]).partition("/")[0]
    return None if group in _EXPERIMENTS else Sort.KIND if group == "kind.x-k8s.io" else Sort.MANIFESTS
