"""The pods or nodes that an experiment of Litmus strikes."""

import re
from collections.abc import Sequence
from dataclasses import replace

from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.importers.chaosmesh.selectors import SelectedTargets, as_target, selector_text, union
from capstan.scenario.importers.litmus.application import POD, PodGroup
from capstan.scenario.importers.litmus.experiment import Experiment
from capstan.scenario.importers.litmus.faults import ON_ONE_NODE
from capstan.scenario.ranges import Range

_KEEP_PODS_RUNNING = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")
_PARTITION = "pod-network-partition"
_WITHOUT_NODE_LABEL = (_PARTITION, "pod-cpu-hog-exec", "pod-memory-hog-exec", "pod-dns-error")


def choose_nodes(e: Experiment, app: Sequence[PodGroup]) -> bool:
    """Sets the experiment's targets, and returns whether it has any."""
    is_single = e.name in ON_ONE_NODE
    if names := _named_nodes(e):
        words, amount = _stand_ins(e, names, app)
    elif is_single:
        words, amount = (_labelled_nodes(e) or _nodes_of_application(e, app),), "one"
    else:
        words, amount = (_labelled_nodes(e) or "workers",), _amount(e, "NODES_AFFECTED_PERC")
    if stated := [replace(group, kind="") if group.labels else group for group in app if group.labels or group.names]:
        e.mesh.expect_ready(SelectedTargets((), False, _selectors(stated)))
    if not is_single:
        _read_sequence(e, is_single=amount == "one" or len(names) == 1)
    if e.name == "kubelet-service-kill":  # the machine would stand for its kube-proxy too
        return _aim(e, SelectedTargets(("kind:kubelet",), True, machines=words), amount)
    return _aim(e, SelectedTargets(words, True), amount)


def _nodes_of_application(e: Experiment, app: Sequence[PodGroup]) -> str:
    """Returns the target for the nodes that run the application's pods.

    If the engine names no application, Litmus takes the node of any pod. The target is all workers if the manifests
    have nothing that keeps pods running."""
    if app:
        return f"nodes-of:{_text(_first_label(e, app))}"
    has_pods = any(obj.get("kind") in _KEEP_PODS_RUNNING for obj in e.mesh.objects)
    return "nodes-of:.status.phase=Running" if has_pods else "workers"


def _first_label(e: Experiment, app: Sequence[PodGroup]) -> Sequence[PodGroup]:
    """The experiments on one node, and the partition, read only the first label, whatever owns its pods."""
    first = app[0]
    if not first.labels:
        e.mesh.notes.append(f"without a label {e.name} fails in Litmus, and here it takes all that is selected")
        return app
    if len(app) > 1 or len(first.labels) > 1:
        e.mesh.notes.append(f"as in Litmus, {e.name} reads only the first label, {first.labels[0]}")
    return [PodGroup(first.namespace, labels=first.labels[:1])]


def _selectors(app: Sequence[PodGroup]) -> tuple[tuple[str, str, str], ...]:
    """Returns the groups as the `pods` of `SelectedTargets`."""
    return tuple(dict.fromkeys((group.namespace, "", terms) for group in app for terms in group.alternatives()))


def _text(app: Sequence[PodGroup]) -> str:
    return ";".join(selector_text(*each) for each in _selectors(app))


def _named_nodes(e: Experiment) -> list[str]:
    """Returns the names or the address that the experiment gives for its nodes. They win over all other ways."""
    name = e.name
    variable = "TARGET_NODE" if name in ON_ONE_NODE else "TARGET_NODES"
    if name in ("node-restart", "node-poweroff") and "TARGET_NODE_IP" in e.variables:
        if variable in e.variables:
            e.mesh.notes.append(f"TARGET_NODE names the machine, so its address {e.text('TARGET_NODE_IP')} is not used")
        else:
            variable = "TARGET_NODE_IP"
    where = e.variables.get(variable, e.part)
    names = e.text(variable).replace(",", " ").split()
    if len(names) > 1 and name in ON_ONE_NODE:
        e.mesh.problem(where, f"{variable} names {len(names)} nodes, and {name} takes one", "one experiment for each")
    for other in ("NODE_LABEL", "NODES_AFFECTED_PERC") if names else ():
        e.note_overridden(other, variable)
    return names


def _stand_ins(e: Experiment, names: Sequence[str], app: Sequence[PodGroup]) -> tuple[tuple[str, ...], str]:
    """Returns the machines that these names mean, and how many. Those of another cluster mean nodes of `app`."""
    if all(re.fullmatch(r"worker-\d+", each, re.ASCII) for each in names):
        return tuple(names), "all"
    amount = f"at most {len(names)}"
    of_app = f"nodes-of:{_text(app)}" if app else _nodes_of_application(e, app)
    e.mesh.notes.append(f"nodes are named like worker-0 here, so `{amount} of {of_app}` stands for {', '.join(names)}")
    return (of_app,), amount


def _labelled_nodes(e: Experiment) -> str:
    """Returns the target that NODE_LABEL means, or "" without it."""
    terms = e.text("NODE_LABEL").replace(" ", "").replace("==", "=").replace(",", "+")
    return f"label:{terms}" if terms else ""


def choose_pods(e: Experiment, app: Sequence[PodGroup], engines_namespace: str) -> bool:
    """Sets the experiment's targets, and returns whether it has any."""
    if names := () if e.name == _PARTITION else tuple(e.text("TARGET_PODS").replace(",", " ").split()):
        app = [PodGroup(app[0].namespace if app else engines_namespace, POD, names=names)]
        e.note_overridden("NODE_LABEL", "TARGET_PODS")
    if not app:
        e.mesh.problem(e.part, "it names no pods", "appinfo, selectors, or TARGET_PODS")
        return False
    labelled = "" if e.name in _WITHOUT_NODE_LABEL else _labelled_nodes(e)
    if e.name == _PARTITION:
        app, amount = _first_label(e, app), "all"
    elif not labelled and any(group.kind == POD for group in app):
        e.note_overridden("PODS_AFFECTED_PERC", "the names of pods")
        amount = "all"
    else:
        amount = _amount(e, "PODS_AFFECTED_PERC")
    needed = _each_with_pods(app)
    words = tuple(dict.fromkeys(map(_word, needed)))
    if not _aim(e, SelectedTargets(words, False, machines=(labelled,) if labelled else ()), amount):
        return False
    for groups in needed:
        e.mesh.expect_ready(SelectedTargets((), False, _selectors(groups)))
    e.ready = condition(f"pods {_text(app)} are Ready")
    if e.name != _PARTITION:
        _read_sequence(e, is_single=amount == "one" or len(names) == 1)
    return True


def _each_with_pods(app: Sequence[PodGroup]) -> list[list[PodGroup]]:
    """Returns the parts that each need a pod. Litmus fails if a name has no pod, whereas a label may have none."""
    named = [[replace(group, names=(name,))] for group in app for name in group.names]
    others = [group for group in app if not group.names]
    return [*named, others] if others else named


def _word(groups: Sequence[PodGroup]) -> str:
    first = groups[0]
    return f"pod:{first.namespace}/{first.names[0]}" if first.kind == POD else union(_selectors(groups))


def _amount(e: Experiment, variable: str) -> str:
    percent = e.drawn(variable, 0, 100, takes_zero=True)
    if not isinstance(percent, Range):
        if percent == 0:
            return "one"
        return "all" if percent == 100 else f"{percent}% rounded down"
    if e.name == "pod-delete":
        e.mesh.notes.append(f"each round draws {variable} anew, whereas Litmus draws it once")
    return f"{percent.start:g}%..{percent:g}% rounded down"


def _aim(e: Experiment, chosen: SelectedTargets, amount: str) -> bool:
    target = as_target(chosen, amount, e.part, e.mesh.reading)
    e.targets = (target,) if target else ()
    return bool(e.targets)


def _read_sequence(e: Experiment, *, is_single: bool) -> None:
    sequence = e.choice("SEQUENCE", "parallel", "serial", *(["random"] if e.draws else []))
    if not is_single:
        e.sequences = ("parallel", "serial") if sequence == "random" else (sequence,)
