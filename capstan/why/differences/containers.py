"""Why a pod on a node has a container that does not run, or is not ready, by the kubelet's status and its decisions."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

from capstan.why.chain import Link, Part
from capstan.why.differences.inquiry import Inquiry
from capstan.why.differences.manifest import (
    Place,
    container_of,
    in_namespace,
    missing,
    place_of,
    root_at,
    value_at,
)
from capstan.why.indexes.changes import kind_of
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.objects import SEALED, Object, subject
from capstan.why.words import title
from cluster.api import meta, views
from cluster.api.pod_health import container_statuses

_PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull")
_START_FAILURES = ("RunContainerError", "CreateContainerError", "StartError", "ContainerCannotRun")
_LOST = ("Unknown", "ContainerStatusUnknown")
"""A container with one of these reasons has ended with its machine, and its exit code is the kubelet's own."""
_STOPPED_BY = {
    "liveness": ("livenessProbe", "fails its liveness probe"),
    "startup": ("startupProbe", "fails its startup probe"),
    "hook": ("lifecycle.postStart", "has a postStart hook that fails"),
}
_RECENT_DECISIONS = 40


class Reference(NamedTuple):
    """A field that needs the object `subject`, and in it the `keys`."""

    field: str
    subject: str
    keys: tuple[str, ...] = ()


class Container:
    """One container of a pod. `links` are what the record has about the pod's state."""

    def __init__(self, inquiry: Inquiry, pod: Object, field: str, spec: Object, links: Sequence[Link]) -> None:
        self._inquiry, self._pod, self._field, self._spec, self._links = inquiry, pod, field, spec, links
        self._place = place_of(inquiry, pod)
        self._status = next((each for each in container_statuses(pod) if each["name"] == spec["name"]), {})
        self._is_init = field.startswith("spec.init") and not views.is_sidecar(spec)
        self._name = container_of(self._place, spec, "init container" if self._is_init else "container")

    def fault(self, *, is_looping: bool) -> Part | None:
        """Returns why it has failed, or keeps failing. With `is_looping`, a container that runs now counts too."""
        state = self._status.get("state") or {}
        waiting = state.get("waiting") or {}
        if waiting.get("reason") in _PULL_FAILURES:
            return self._without_image(waiting)
        if waiting.get("reason") == "CreateContainerConfigError":
            return self._misconfigured(waiting.get("message", ""))
        if waiting.get("reason") in _START_FAILURES:
            return self._part("command", f"cannot start ({waiting.get('message', '')})")
        ended = state.get("terminated") or (self._status.get("lastState") or {}).get("terminated")
        has_recovered = "running" in state and not is_looping and not self._is_init
        if not ended or ended.get("reason") in _LOST or has_recovered:
            return None
        is_done = not ended.get("exitCode") and views.restart_policy(self._pod, self._spec["name"], 0) != "Always"
        return None if is_done or (self._is_init and not ended.get("exitCode")) else self._ended(ended)

    def delay(self) -> Part | None:
        """Returns what a container that has not failed still waits for."""
        wait = self._last("pod-awaits-hook", "pod-awaits-probe", "pod-probe-failed", "pod-awaits-init", "pod-ready")
        if self._status.get("ready") or "terminated" in (self._status.get("state") or {}):
            return None
        if wait is not None and wait.decision.rule == "pod-awaits-hook":
            return self._part("lifecycle.postStart", "has a postStart hook that has not ended")
        if "running" not in (self._status.get("state") or {}):
            return None
        if self._is_init:
            return self._part("", "has not ended", is_program=True)
        probe = "readiness" if self._status.get("started", True) else "startup"
        if not (settings := self._spec.get(f"{probe}Probe")):
            return None
        started = self._last("container-started", "container-restarted")
        delay = settings.get("initialDelaySeconds") or 0
        if started is not None and self._inquiry.at < started.time + delay:
            return self._part(f"{probe}Probe.initialDelaySeconds", f"gets its first {probe} probe only after {delay} s")
        return self._part(f"{probe}Probe", f"does not pass its {probe} probe{_target(settings)}")

    def still_running(self, words: str) -> Part | None:
        if "running" not in (self._status.get("state") or {}) or views.is_sidecar(self._spec):
            return None
        return self._part("", words, is_program=True)

    def _ended(self, ended: Object) -> Part:
        limit = ((self._spec.get("resources") or {}).get("limits") or {}).get("memory")
        if ended.get("reason") == "OOMKilled" and limit:
            return self._part("resources.limits.memory", f"needs more than its memory limit of {limit}")
        if ended.get("reason") in _START_FAILURES:
            return self._part("command", f"cannot start ({ended.get('message', '')})")
        if (cause := self._stopped_by()) in _STOPPED_BY:
            field, words = _STOPPED_BY[cause]
            return self._part(field, words + _target(self._spec.get(field) or {}))
        code = ended.get("exitCode") or 0
        if not code:
            return self._part("", "ends with code 0, although its pod is meant to keep running", is_program=True)
        words = f"{'exited' if views.pod_terminal(self._pod) else 'exits'} with code {code}"
        return self._with_unread_change(self._part("", words, is_program=True))

    def _with_unread_change(self, part: Part) -> Part:
        """A user may have corrected a ConfigMap or a Secret, which the container reads only at its next start."""
        wait = self._last("container-backoff", "container-started", "container-restarted")
        if wait is None or wait.decision.rule != "container-backoff" or part.root is None or part.root.root is None:
            return part
        references = (*_environment(self._pod, self._field, self._spec), *volume_references(self._pod, self._place))
        histories = (self._inquiry.causes.indexes.changes.named(each.subject, self._inquiry.at) for each in references)
        writes = (history.last(self._inquiry.at, "created", "spec") for history in histories if history is not None)
        change = next((write for write in writes if write is not None and write.time > wait.time), None)
        if change is None:
            return part
        left = max(0.0, wait.time + wait.decision.facts["seconds"] - self._inquiry.at)
        text = (
            f"{self._name} has failed before {title(change.change.subject)} was changed, "
            f"and its back-off lets it try again only in {left:.0f} s"
        )
        root = replace(part.root, root=replace(part.root.root, text=text, other=change.change.subject))
        return replace(part, root=root, links=[*part.links, *self._inquiry.causes.written(change)])

    def _stopped_by(self) -> str:
        """Returns why the kubelet has stopped the attempt that ended last, or "" if that ended by itself."""
        rules = ("container-stopped", "container-exited", "container-started", "container-restarted")
        latest = [noted.decision for noted in islice(self._decisions(*rules), 4)]
        end = next((at for at, decision in enumerate(latest) if decision.rule == "container-exited"), -1)
        before = latest[end + 1 : end + 2]
        return str(before[0].facts.get("cause", "")) if before else ""

    def _without_image(self, waiting: Object) -> Part:
        image = self._spec.get("image")
        if waiting["reason"] == "ErrImageNeverPull":
            words = f"may never pull the image {image}, which its node lacks"
            return self._part("imagePullPolicy", words, is_certain=True)
        return self._part("image", f"names the image {image}, which cannot be pulled", is_certain=True)

    def _misconfigured(self, message: str) -> Part:
        references = list(_environment(self._pod, self._field, self._spec))
        found = unmet_reference(self._inquiry, self._place, references, self._links)
        contexts = (self._spec.get("securityContext") or {}, self._pod["spec"].get("securityContext") or {})
        if found is None and any(each.get("runAsNonRoot") for each in contexts) and not references:
            field = f"{self._field}.securityContext" if contexts[0].get("runAsNonRoot") else "spec.securityContext"
            root = root_at(
                self._inquiry, self._place, f"{field}.runAsNonRoot", f"{self._name} cannot start ({message})"
            )
            return Part("a running container", "one that cannot start", self._links, root, is_certain=True)
        words = f"{self._name} cannot start ({message})"
        return found or unreadable_reference(self._inquiry, self._place, references, self._field, words, self._links)

    def _part(self, field: str, words: str, *, is_program: bool = False, is_certain: bool = False) -> Part:
        path, text = f"{self._field}.{field}", f"{self._name} {words}"
        root = root_at(self._inquiry, self._place, path, text, kind="program" if is_program else "manifest")
        if is_program:
            hint = f"{root.step.text}; `logs {meta.name_of(self._pod)}` shows what the program says"
            root = replace(root, step=replace(root.step, text=hint))
        return Part("a ready container", f"one that {words}", self._links, root, is_certain=is_certain)

    def _decisions(self, *rules: str) -> Iterator[Noted]:
        decisions = self._inquiry.causes.indexes.decisions.back_from(subject(self._pod), self._inquiry.at)
        for noted in islice(decisions, _RECENT_DECISIONS):
            if noted.decision.rule in rules and noted.decision.facts.get("container") in (None, self._spec["name"]):
                yield noted

    def _last(self, *rules: str) -> Noted | None:
        return next(self._decisions(*rules), None)


def containers_of(inquiry: Inquiry, pod: Object, links: Sequence[Link]) -> list[Container]:
    return [
        Container(inquiry, pod, f"spec.{group}[{number}]", spec, links)
        for group in ("initContainers", "containers")
        for number, spec in enumerate(pod["spec"].get(group) or ())
    ]


def _target(probe: Object) -> str:
    if get := probe.get("httpGet"):
        return f" of {get.get('path') or '/'} at port {get.get('port')}"
    if socket := probe.get("tcpSocket") or probe.get("grpc"):
        return f" at port {socket.get('port')}"
    command = (probe.get("exec") or {}).get("command")
    return f" `{' '.join(command)[:60]}`" if command else ""


# ── ConfigMaps and Secrets ───────────────────────────────────────────────────────────────────────────────────


def _environment(pod: Object, field: str, container: Object) -> Iterator[Reference]:
    for number, entry in enumerate(container.get("envFrom") or ()):
        for kind, name in (("ConfigMap", "configMapRef"), ("Secret", "secretRef")):
            yield from _required(pod, f"{field}.envFrom[{number}].{name}", kind, entry.get(name))
    for number, entry in enumerate(container.get("env") or ()):
        for kind, name in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
            source = (entry.get("valueFrom") or {}).get(name)
            yield from _required(pod, f"{field}.env[{number}].valueFrom.{name}", kind, source)


def volume_references(pod: Object, place: Place) -> Iterator[Reference]:
    for volume in pod["spec"].get("volumes") or ():
        field = volume_field(place, volume["name"])
        for source in (volume, *((volume.get("projected") or {}).get("sources") or ())):
            for kind, name in (("ConfigMap", "configMap"), ("Secret", "secret")):
                own = f"{field}.{name if source is volume else 'projected'}"
                yield from _required(pod, own, kind, source.get(name)) if field else ()


def volume_field(place: Place, name: str) -> str:
    """Returns "" for a volume that the manifest does not have, since admission or a StatefulSet has added it."""
    names = [volume["name"] for volume in value_at(place.owner, f"{place.prefix}spec.volumes") or ()]
    return f"spec.volumes[{names.index(name)}]" if name in names else ""


def _required(pod: Object, field: str, kind: str, source: Object | None) -> Iterator[Reference]:
    if source and not source.get("optional"):
        keys = [source["key"]] if "key" in source else [item["key"] for item in source.get("items") or ()]
        yield Reference(field, in_namespace(kind, pod, source.get("secretName") or source.get("name", "")), tuple(keys))


def unmet_reference(
    inquiry: Inquiry, place: Place, references: Sequence[Reference], links: Sequence[Link]
) -> Part | None:
    for reference in references:
        if _is_absent(inquiry, reference.subject):
            return missing(inquiry, place, reference.field, reference.subject, "a pod that cannot start", links)
        found = inquiry.objects.named(reference.subject)
        if found is None or SEALED in found:
            continue
        present = {*(found.get("data") or ()), *(found.get("binaryData") or ())}
        if key := next((key for key in reference.keys if key not in present), ""):
            text = f"{place} needs the key {key}, which {title(reference.subject)} does not have"
            root = root_at(inquiry, place, reference.field, text, reference.subject)
            return Part(f"the key {key}", "a pod that cannot start", links, root, is_certain=True)
    return None


def _is_absent(inquiry: Inquiry, name: str) -> bool:
    """A run has no Secrets, but a whole record has each one's creation."""
    if inquiry.objects.knows(kind_of(name)):
        return inquiry.objects.lacks(name)
    indexes = inquiry.causes.indexes
    history = indexes.changes.named(name, inquiry.at)
    is_whole = indexes.changes.named(f"Namespace/{name.split('/')[1]}", inquiry.at) is not None
    return is_whole and (history is None or not history.exists(inquiry.at))


def unreadable_reference(
    inquiry: Inquiry, place: Place, references: Sequence[Reference], field: str, text: str, links: Sequence[Link]
) -> Part:
    """The keys of a Secret are not read. If only one reference can be the wrong one, the root is there."""
    suspects = [each for each in references if each.keys and kind_of(each.subject) == "Secret"]
    field, other = (suspects[0].field, suspects[0].subject) if len(suspects) == 1 else (field, "")
    return Part("a running pod", "one that cannot start", links, root_at(inquiry, place, field, text, other))


def is_looping(inquiry: Inquiry, pod: Object) -> bool:
    """Returns whether a container has ended twice, and its next end is not overdue. A back-off doubles each time."""
    if views.pod_restarts(pod) < 2 or meta.deleting(pod):
        return False
    decisions = islice(inquiry.causes.indexes.decisions.back_from(subject(pod), inquiry.at), _RECENT_DECISIONS)
    times = [noted.time for noted in decisions if noted.decision.rule in ("container-exited", "container-oom-victim")]
    return len(times) > 1 and inquiry.at - times[0] < 2.5 * (times[0] - times[1])
