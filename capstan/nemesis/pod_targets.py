"""Names pods so that a new cluster finds their counterparts.

A controller draws the names of most pods, and draws others in the next run. So a pod's labels and its node stand for
it: web-5d9c-x7k2q becomes `one of pods:default/app=web on worker-1`.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cluster.api.meta import key_of, labels_of, namespace_of

Object = Mapping[str, Any]
_DRAWN_LABELS = ("pod-template-hash", "controller-revision-hash", "pod-template-generation", "controller-uid")
_ORDINAL_LABEL = "statefulset.kubernetes.io/pod-name"


def node_of(pod: Object) -> str:
    return str(pod.get("spec", {}).get("nodeName") or "")


def has_drawn_name(pod: Object) -> bool:
    return bool(pod["metadata"].get("generateName")) and _ORDINAL_LABEL not in labels_of(pod)


def selector_of(pod: Object) -> str:
    """Returns the target for all pods that are like this one. A pod with a lasting name is like no other."""
    terms = [f"{key}={value}" for key, value in labels_of(pod).items() if not key.endswith(_DRAWN_LABELS)]
    if not has_drawn_name(pod) or not terms:
        return f"pod:{key_of(pod)}"
    return f"pods:{namespace_of(pod)}/{'+'.join(terms)}"


def target_of(pod: Object, amount: str = "") -> str:
    """Returns the target for the pods that are like this one and on its node, or for an `amount` of them."""
    selector = selector_of(pod)
    if selector.startswith("pod:"):
        return selector
    place = f" on {node_of(pod)}" if node_of(pod) else ""
    return f"{amount} of {selector}{place}" if amount else f"{selector}{place}"


def targets_of(chosen: Sequence[Object], everything: Iterable[Object]) -> list[str]:
    """Returns the targets for the chosen ones among all pods of a cluster."""
    chosen_keys = set(map(key_of, chosen))
    spared = [pod for pod in everything if key_of(pod) not in chosen_keys]
    spared_anywhere, spared_on_node = set(map(selector_of, spared)), set(map(target_of, spared))
    counts = Counter(map(target_of, chosen))
    targets = []
    for pod in chosen:
        if selector_of(pod) not in spared_anywhere:
            targets.append(selector_of(pod))
        elif target_of(pod) not in spared_on_node:
            targets.append(target_of(pod))
        else:
            targets.append(target_of(pod, str(counts[target_of(pod)])))
    return list(dict.fromkeys(targets))
