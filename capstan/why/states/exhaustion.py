"""The words with which a headline names a resource that has run out, and what that did to a pod."""

from collections.abc import Iterable

from capstan.why.answer import Step
from capstan.why.indexes.changes import name_of
from cluster.journal.decisions.overload import OVERLOADED
from cluster.world.cpu.shortage import SHORT

_OF_CPU = {
    "limit": "{name} was throttled at its CPU limit of {limit:g}",
    "node": "{name} got too little of its node's CPU",
    "threads": "{name} got more requests than it could serve",
}
_OF_OTHERS = {
    OVERLOADED: "{host} was overloaded",
    "node-oom": "{name} ran out of memory",
    "threshold-met": "{name} ran short of {resource}",
    "pod-over-storage-limit": "{name} was evicted for writing more than its limit allows",
}
_EFFECTS = {
    "container-oom-victim": "the kernel killed {name}",
    "container-stopped": "its {cause} probe failed and {host} stopped it",
    "pod-probe-failed": "its readiness probe failed",
    "pod-evicted-for-pressure": "{host} evicted {name}",
    "pod-rejected": "{host} rejected {name}",
}


def is_exhaustion(step: Step) -> bool:
    return step.rule == SHORT or step.rule in _OF_OTHERS


def exhaustion_clause(step: Step, effects: Iterable[Step], *, is_alone: bool) -> str:
    """Returns what can follow "because". A clause that `is_alone` in its headline has room for a wait's figures."""
    clause = _filled(_OF_CPU[step.facts["cause"]] if step.rule == SHORT else _OF_OTHERS[step.rule], step)
    if effect := next((each for each in effects if each.rule in _EFFECTS), None):
        return f"{clause}, so that {_filled(_EFFECTS[effect.rule], effect)}"
    return f"{step.host} {step.text}" if is_alone and step.waits else clause


def _filled(words: str, step: Step) -> str:
    return words.format_map({**step.facts, "name": name_of(step.subject), "host": step.host})
