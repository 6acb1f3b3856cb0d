"""The consistency models that Elle knows beyond `MODELS`, and how far the anomalies that we find decide each."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from capstan.checkers.checker import Finding
from capstan.checkers.transactions.anomalies import BASE, COMMITTED, MODELS, with_variants

_VALUES = ("garbage", "duplicate-elements")
_ATOMIC = (*COMMITTED, "internal")
_VIEW = (*COMMITTED, "G-single", "lost-update")
_SERIAL_VALUES = (*_VALUES, "G1a", "G1b", "internal", "future-read")
_SNAPSHOT, _SESSION = "snapshot-isolation", "strong-session-serializable"

_TABLE: tuple[tuple[str, tuple[str, ...] | frozenset[str], str], ...] = (
    # Names; the anomalies that they forbid; a stronger model, if these anomalies are not all that they forbid.
    ("PL-1", MODELS["read-uncommitted"], ""),
    ("PL-2", MODELS["read-committed"], ""),
    ("PL-2.99", MODELS["repeatable-read"], ""),
    ("PL-SI", MODELS[_SNAPSHOT], ""),
    ("conflict-serializable PL-3", MODELS["serializable"], ""),
    ("strong-serializable PL-SS", MODELS["strict-serializable"], ""),
    ("strong-session-read-uncommitted strong-session-PL-1", with_variants(BASE, "-process"), ""),
    ("strong-session-read-committed strong-session-PL-2", with_variants(COMMITTED, "-process"), ""),
    ("strong-read-uncommitted strong-PL-1", with_variants(BASE, "-process", "-realtime"), ""),
    ("strong-read-committed strong-PL-2", with_variants(COMMITTED, "-process", "-realtime"), ""),
    ("consistent-view PL-2+", _VIEW, ""),
    ("cursor-stability PL-CS", (*COMMITTED, "lost-update"), "consistent-view"),
    ("monotonic-view PL-2L", COMMITTED, "consistent-view"),
    ("forward-consistent-view PL-FCV", _VIEW, _SNAPSHOT),
    ("update-serializable PL-3U", _VIEW, "serializable"),
    ("monotonic-atomic-view monotonic-snapshot-read PL-MSR", COMMITTED, _SNAPSHOT),
    ("read-atomic causal-cerone prefix", _ATOMIC, _SNAPSHOT),
    ("parallel-snapshot-isolation ROLA", (*_ATOMIC, "lost-update"), _SNAPSHOT),
    ("view-serializable 1SR", _SERIAL_VALUES, "serializable"),
    ("session-serializable", _SERIAL_VALUES, _SESSION),
    ("linearizable", _VALUES, "strict-serializable"),
    ("sequential causal PRAM writes-follow-reads monotonic-reads monotonic-writes read-your-writes", _VALUES, _SESSION),
)
FORBIDDEN: Mapping[str, frozenset[str]] = {
    **MODELS,
    **{name: frozenset(anomalies) for names, anomalies, _ in _TABLE for name in names.split()},
}
"""Every model with the anomalies that certainly violate it."""
STRONGER: Mapping[str, str] = {name: stronger for names, _, stronger in _TABLE if stronger for name in names.split()}
"""The models that forbid more than we look for, each with a model that implies it and that we do decide."""


def decide(model: str, check: Callable[[str], Finding]) -> Finding:
    """Returns the finding for any model of `FORBIDDEN`. `check` looks for the anomalies of the model that it gets."""
    finding = check(model)
    if finding.outcome != "ok" or model not in STRONGER:
        return finding
    stronger = check(STRONGER[model])
    if stronger.outcome == "ok":
        return replace(stronger, summary=f"{stronger.summary}; that model implies {model}")
    summary = (
        f"{model} cannot be decided in full: no anomaly that certainly violates it was found, but the history is "
        f"{stronger.summary.partition(';')[0]}; a model that is decided in full is read-committed"
    )
    return replace(finding, outcome="unknown", summary=summary)
