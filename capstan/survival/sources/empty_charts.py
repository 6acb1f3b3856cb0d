"""Recognises a chart whose workloads have all vanished, as they do when a value in their condition is missing."""

from pathlib import Path, PurePosixPath

from capstan.survival.application.custom_kinds import is_operated
from capstan.survival.application.model import BATCH_KINDS, field_at
from capstan.survival.application.unread import Unread
from capstan.survival.sources.chart_values import texts_of
from capstan.survival.sources.gitops.declarations import is_declaration
from capstan.survival.sources.manifest_files import Reading
from capstan.survival.sources.variants import is_workload, workloads_written_in
from cluster.api.meta import Object


def is_empty(chart: Path, reading: Reading) -> bool:
    if any(_leads_to_pods(manifest.object) for manifest in reading.manifests):
        return False
    templates = (text for path, text in texts_of(chart) if _is_expected(path, reading))
    return any(workloads_written_in(text) for text in templates if "helm.sh/hook" not in text)


def as_unread(path: str, name: str = "", place: str = "") -> Unread:
    reason = "the chart has templates of workloads, and renders none of them"
    remedy = "correct its values, or give those that switch them on with --values or --set"
    return Unread(path, reason, remedy, object=name, place=place, is_empty=True)


def _is_expected(file: PurePosixPath, reading: Reading) -> bool:
    """Returns whether the workloads in this file of a chart or of its subcharts are meant to be rendered."""
    is_library = file.parts[0] == "charts" and file.name.startswith("_")
    if is_library and reading.manifests:
        return False  # a chart may take only an Ingress from a library that can make workloads too
    return file.parts[0] in ("templates", "charts") and "templates" in file.parts


def _leads_to_pods(obj: Object) -> bool:
    has_pods = (
        is_workload(obj) or obj["kind"] in BATCH_KINDS or "containers" in field_at(obj, "spec", "template", "spec")
    )
    return has_pods or is_operated(obj) or is_declaration(obj)
