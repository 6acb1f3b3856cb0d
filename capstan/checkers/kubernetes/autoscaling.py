"""Autoscalers: how many pods they ask for, and how soon they take pods away again."""

from collections.abc import Iterator, Mapping

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import Object, ViolationCollector, describe_object, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta

KIND = "HorizontalPodAutoscaler"


def _rescales(run: Run) -> Iterator[tuple[float, Object, int, int]]:
    """(time, autoscaler, pods before, pods after) each time that one has changed its workload."""
    last: dict[str, tuple[object, object]] = {}
    for event in observer_events(run, KIND):
        status = event.object.get("status") or {}
        done = (meta.condition(event.object, "AbleToScale") or {}).get("reason") == "SucceededRescale"
        shown = (status.get("lastScaleTime"), status.get("desiredReplicas"))
        if event.type != "DELETED" and done and last.get(meta.uid_of(event.object)) != shown:
            last[meta.uid_of(event.object)] = shown
            yield event.time, event.object, int(status.get("currentReplicas", 0)), int(status["desiredReplicas"])


def check_bounds(run: Run, options: Options) -> Finding:
    """Kubernetes, "Horizontal Pod Autoscaling"."""
    violations = ViolationCollector("autoscaler-in-bounds")
    for time, obj, _, after in _rescales(run):
        violations.looked_at += 1
        least, most = obj["spec"].get("minReplicas", 1), obj["spec"]["maxReplicas"]
        if not least <= after <= most:
            violations.add_violation(
                f"{describe_object(obj)} asked for {after} pods at {time:.3f} s; it may ask for {least} to {most}", obj
            )
    return violations.finding("changes by autoscalers")


def check_scale_down(run: Run, options: Options) -> Finding:
    """Kubernetes, "Horizontal Pod Autoscaling", stabilization window. It holds over a failover too: a new leader begins
    with the current number."""
    violations = ViolationCollector("autoscaler-shrinks-late")
    grown: dict[str, list[tuple[float, int]]] = {}
    for time, obj, before, after in _rescales(run):
        violations.looked_at += 1
        recent = grown.setdefault(meta.uid_of(obj), [])
        if after > before:
            recent.append((time, after))
            continue
        rules = (obj["spec"].get("behavior") or {}).get("scaleDown") or {}
        window = rules.get("stabilizationWindowSeconds", options["window"])
        wanted = [(at, count) for at, count in recent if at > time - window + options["slack"] and count > after]
        if wanted and after < obj["spec"]["maxReplicas"]:
            at, count = max(wanted, key=lambda entry: entry[1])
            violations.add_violation(
                f"{describe_object(obj)} went from {before} to {after} pods at {time:.3f} s, though it had wanted "
                f"{count} at {at:.3f} s, and the highest number of {window:g} s counts",
                obj,
            )
    return violations.finding("changes by autoscalers")


CHECKS: Mapping[str, Check] = {
    "autoscaler-in-bounds": Check(
        "An autoscaler asks for at least minReplicas and at most maxReplicas pods.",
        check_bounds,
        ("events",),
        needs=Needs(kinds=("HorizontalPodAutoscaler",)),
    ),
    "autoscaler-shrinks-late": Check(
        "An autoscaler takes pods away only when it has not wanted more for a while.",
        check_scale_down,
        ("events",),
        {
            "window": Option(
                "duration",
                "that while, where `behavior` names none",
                15.0,
                timer="horizontal-pod-autoscaler-downscale-stabilization",
            ),
            "slack": Option("duration", "how late a change may be seen", 1.0),
        },
        needs=Needs(kinds=("HorizontalPodAutoscaler",)),
    ),
}
