"""The pods that Litmus takes for the application: those of `appinfo`, of `selectors`, or of the variable TARGETS.

Litmus' operator turns the first two into that variable, so all three become the same groups of pods here.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from capstan.scenario.importers.chaosmesh.faults import MeshConverter
from capstan.scenario.importers.chaosmesh.selectors import FieldReader, read_items
from capstan.scenario.yaml_source import YamlPart, null_part
from cluster.api.pod_selectors import TERM

POD = "pod"
_OWNERS: Mapping[str, str] = {
    "deployment": ".deployment=*",
    "statefulset": ".controller.kind=StatefulSet",
    "daemonset": ".controller.kind=DaemonSet",
    "job": ".controller.kind=Job",
}
"""Maps Litmus' kinds of workloads to the term that selects their pods."""
_FOREIGN = ("deploymentconfig", "rollout")
_MODES = ("union", "intersection")
_NAME = re.compile(r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?", re.ASCII)
_MOST_WORDS = 200


@dataclass(frozen=True, slots=True)
class PodGroup:
    """The pods of a namespace with one of the `labels` or with all of them, or those that `names` means: the pods
    themselves or their workloads, by the `kind`. With neither, it is the whole namespace."""

    namespace: str
    kind: str = ""
    labels: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    needs_all_labels: bool = False

    def alternatives(self) -> list[str]:
        """Returns selectors, of which a pod has to meet one."""
        owner = _OWNERS.get(self.kind, "")
        if self.kind == POD:
            return [f".metadata.name={name}" for name in self.names]
        if self.names:
            prefix = ".deployment=" if self.kind == "deployment" else f"{owner}+.controller.name="
            return [prefix + name for name in self.names]
        labels = ("+".join(self.labels),) if self.needs_all_labels or not self.labels else self.labels
        return ["+".join(filter(None, (terms, owner))) for terms in labels]


def of_engine(spec: FieldReader, namespace: str, mesh: MeshConverter) -> list[PodGroup]:
    """Returns the pods that a ChaosEngine selects. `namespace` is that of the engine itself."""
    appinfo, selectors = _of_appinfo(spec.optional("appinfo") or null_part(spec.part), namespace, mesh), None
    if (part := spec.optional("selectors")) is not None:
        selectors = _of_selectors(part, mesh)
    if appinfo and selectors:
        mesh.notes.append("as in Litmus, appinfo has no effect beside selectors")
    return selectors or appinfo


def _of_appinfo(part: YamlPart, engines_namespace: str, mesh: MeshConverter) -> list[PodGroup]:
    given = FieldReader(part, mesh.reading)
    namespace, kind, labels, mode = (given.text(name) for name in ("appns", "appkind", "applabel", "labelMatchMode"))
    given.reject_unread()
    if labels and not kind:
        mesh.notes.append("Litmus refuses applabel without appkind, and here it selects the pods of any workload")
    if not kind and not labels:
        return [PodGroup(namespace or engines_namespace)] if namespace or mode else []
    return _group(part, kind, namespace or engines_namespace, labels, mode, mesh)


def _of_selectors(part: YamlPart, mesh: MeshConverter) -> list[PodGroup]:
    given, found = FieldReader(part, mesh.reading), []
    workloads, pods = (read_items(given.optional(name), mesh.reading) for name in ("workloads", "pods"))
    given.reject_unread()
    if not workloads and not pods:
        mesh.problem(part, "it selects nothing", "list `workloads` or `pods`")
    if workloads and pods:
        mesh.notes.append("as in Litmus, the pods of selectors have no effect beside its workloads")
    for item in workloads or pods:
        fields = FieldReader(item, mesh.reading)
        namespace, names = fields.text("namespace"), fields.text("names")
        kind, labels, mode = map(fields.text, ("kind", "labels", "labelMatchMode")) if workloads else (POD, "", "")
        fields.reject_unread()
        if names and labels:
            mesh.notes.append("as in Litmus, a workload's labels have no effect beside its names")
        if not kind:
            mesh.problem(item, "'kind' is missing", "such as deployment")
        found += _group(item, kind, namespace, names or labels, mode, mesh)
    return found


def of_variable(part: YamlPart, mesh: MeshConverter) -> list[PodGroup]:
    """Reads TARGETS, which is KIND:NAMESPACE:[LABELS or NAMES][:MODE], several with semicolons between them."""
    found = []
    for entry in filter(None, map(str.strip, (part.text or "").split(";"))):
        match [each.strip() for each in entry.split(":")]:
            case ["KIND", namespace, "[]" | "", *_]:  # the operator's word for a whole namespace
                found.append(PodGroup(namespace))
            case [kind, namespace, wanted, *mode] if kind and len(mode) < 2:
                found += _group(part, kind, namespace, wanted.strip("[]"), "".join(mode), mesh)
            case _:
                mesh.problem(part, f"TARGETS cannot be {entry!r}", "such as deployment:default:[app=web]")
    return found


def _group(part: YamlPart, kind: str, namespace: str, wanted: str, mode: str, mesh: MeshConverter) -> list[PodGroup]:
    """Returns the group, or none after a problem. As in Litmus, `wanted` has names unless it has an equals sign."""
    words = tuple(dict.fromkeys(wanted.replace(" ", "").replace("==", "=").split(",")))
    labels = tuple(map(_term, words)) if "=" in wanted else ()
    if kind not in ("", POD, *_OWNERS, *_FOREIGN):
        mesh.problem(part, f"Litmus finds no pod of the kind {kind!r}", f"one of {', '.join(_OWNERS)}")
    elif not _NAME.fullmatch(namespace):
        mesh.problem(part, f"{namespace!r} is no namespace", "such as default")
    elif mode not in ("", *_MODES):
        mesh.problem(part, f"the mode of the labels cannot be {mode!r}", " or ".join(_MODES))
    elif len(words) > _MOST_WORDS:
        mesh.problem(part, f"it has {len(words)} labels or names", f"at most {_MOST_WORDS}")
    elif not labels and kind in (POD, *_OWNERS) and all(map(_NAME.fullmatch, words)):
        return [PodGroup(namespace, kind, names=words)]
    elif kind == POD:
        mesh.problem(part, f"{wanted!r} are no names of pods", "such as web-0,web-1")
    elif not labels or not all(re.fullmatch(TERM, term, re.ASCII) for term in labels):
        mesh.problem(part, f"{wanted!r} are no labels that can be said here", "such as app=web")
    else:
        if kind in _FOREIGN:
            mesh.notes.append(f"no {kind} runs here, so its labels select the pods of any workload")
        return [PodGroup(namespace, kind, labels, needs_all_labels=mode == "intersection")]
    return []


def _term(label: str) -> str:
    """A key alone asks whether a pod has the label, or with `!` whether it lacks it."""
    if "=" in label:
        return label
    return f"{label[1:]}!=*" if label.startswith("!") else f"{label}=*"
