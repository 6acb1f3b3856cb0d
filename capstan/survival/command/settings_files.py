"""Finds and reads the files that a team keeps beside its manifests: `survive.yaml`, and an earlier answer."""

import json
import os
import re
from collections.abc import Sequence
from pathlib import Path

from capstan.survival.application.unread import Unread
from capstan.survival.command import settings
from capstan.survival.command.settings import Settings
from capstan.survival.report import baseline
from capstan.survival.report.baseline import Baseline
from capstan.survival.sources.alternatives import Alternative
from capstan.survival.sources.installations import is_for_tests
from capstan.survival.sources.output_filter import OutputFilter
from capstan.survival.sources.own_files import ANSWER
from capstan.survival.sources.scope import Scope
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.secret_notes import forget_document

NONE = "none"
_OF_ANOTHER_KIND = re.compile(r"""^["']?(apiVersion|capstan|jobs|stages|tasks|steps)["']?\s*:""", re.MULTILINE)
"""A manifest, a scenario or a workflow may well have the same name."""


def find_settings(given: str, paths: Sequence[str], output: OutputFilter) -> Settings:
    """Returns what the file `given` states. Without one, that of the first path's folder counts, or else that of the
    nearest folder above it, up to the current one."""
    if given:
        return Settings() if given == NONE else _read(read_text(Path(given)), Path(given), output)
    for folder in _folders_to_search(paths):
        file = folder / settings.NAME
        if file.is_file() and not _OF_ANOTHER_KIND.search(text := read_text(file)):
            return _read(text, file, output)
    return Settings()


def _read(text: str, file: Path, output: OutputFilter) -> Settings:
    output.secrets.add_file(text)  # first, since an error may quote the file
    return settings.read(text, file)


def _folders_to_search(paths: Sequence[str]) -> list[Path]:
    if not paths or paths[0] == "-":
        return [Path()]
    first = Path(paths[0]) if os.path.isdir(paths[0]) else Path(paths[0]).parent
    inside = Path(os.path.relpath(first))
    # The file of the current folder is about the manifests below it, and no others.
    return [first] if inside.parts[:1] == ("..",) else [inside, *inside.parents]


def read_baseline(given: str) -> Baseline:
    """Takes the `survive.json` of an earlier answer, or its folder."""
    file = Path(given, ANSWER) if os.path.isdir(given) else Path(given)
    if not file.exists():
        remedy = "make it with `survive --out FOLDER` on the earlier manifests, and name that folder"
        raise UsageError("there is no such answer", place=str(file), remedy=remedy)
    text = read_text(file)
    try:
        data = json.loads(text)
    except ValueError, RecursionError:
        data = None
    earlier = baseline.read(data, str(file))
    forget_document(text)
    return earlier


def tried_by(earlier: Baseline, scope: Scope, alternatives: Sequence[Alternative]) -> list[Alternative]:
    """Returns the alternatives that an earlier answer may be about."""
    apps = set(earlier.provenance.options.get("apps", "").split(","))
    if named := [each for each in alternatives if apps.issuperset(each.apps) and each.apps]:
        return named
    fitting = [each for each in alternatives if _may_have_read(earlier, scope, each)]
    if not fitting:
        unread = earlier.lacked.ids or ()
        fitting = [each for each in alternatives if any(part.id in unread for part in _parts(each, scope))]
    # An answer does not list its declarations and files of values. The releases that chose took none for tests.
    return [each for each in fitting if not is_for_tests(each.title)] or fitting


def _may_have_read(earlier: Baseline, scope: Scope, alternative: Alternative) -> bool:
    reasons = [reason for part in _parts(alternative, scope) for reason in earlier.lacked.reasons_for(part)]
    if not alternative.apps:
        return "" in reasons or not alternative.files
    if reasons and all(reasons):
        return False
    return not alternative.services or any(name in earlier.names for name in alternative.services)


def _parts(alternative: Alternative, scope: Scope) -> list[Unread]:
    """Returns its files under the names that they have in every checkout."""
    return [scope.located(Unread(str(file), "")) for file in alternative.files]
