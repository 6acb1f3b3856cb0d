"""Elle's anomalies of transactions, and the consistency models that forbid each.

Sources: Adya (1999), "Weak Consistency"; Bailis and others (2013), "Highly Available Transactions"; Cerone and others
(2015).
"""

from collections.abc import Mapping

MEANINGS: Mapping[str, str] = {
    "G0": "a cycle of writes alone (dirty write)",
    "G1a": "a read of a value that was rolled back (aborted read)",
    "G1b": "a read of a state in the middle of another transaction (intermediate read)",
    "G1c": "a cycle of writes and reads of them (circular information flow)",
    "G-single": "a cycle with exactly one anti-dependency (read skew)",
    "G-nonadjacent": "a cycle with anti-dependencies, no two of them in a row",
    "G2-item": "a cycle with anti-dependencies in a row (write skew)",
    "internal": "a transaction did not see its own earlier reads or writes",
    "future-read": "a transaction read a value that it wrote only later",
    "duplicate-elements": "one append took effect twice",
    "incompatible-order": "two reads of one list that cannot come from one order of appends",
    "garbage": "a read of a value that was never written",
    "lost-update": "two transactions read one version, and both changed it",
    "dirty-update": "a committed write on top of one that was rolled back",
}

BASE = ("G0", "garbage", "duplicate-elements", "dirty-update")
COMMITTED = (*BASE, "G1a", "G1b", "G1c", "incompatible-order", "future-read")
_SNAPSHOT = (*COMMITTED, "internal", "G-single", "G-nonadjacent", "lost-update")
_REPEATABLE = (*_SNAPSHOT, "G2-item")
_CYCLES = ("G0", "G1c", "G-single", "G-nonadjacent", "G2-item")


def with_variants(anomalies: tuple[str, ...], *suffixes: str) -> tuple[str, ...]:
    return (*anomalies, *(name + suffix for suffix in suffixes for name in anomalies if name in _CYCLES))


MODELS: Mapping[str, frozenset[str]] = {
    "read-uncommitted": frozenset(BASE),
    "read-committed": frozenset(COMMITTED),
    "snapshot-isolation": frozenset(_SNAPSHOT),
    "repeatable-read": frozenset(_REPEATABLE),
    "serializable": frozenset(_REPEATABLE),
    "strong-session-snapshot-isolation": frozenset(with_variants(_SNAPSHOT, "-process")),
    "strong-snapshot-isolation": frozenset(with_variants(_SNAPSHOT, "-process", "-realtime")),
    "strong-session-serializable": frozenset(with_variants(_REPEATABLE, "-process")),
    "strict-serializable": frozenset(with_variants(_REPEATABLE, "-process", "-realtime")),
}
"""Each model with the anomalies that it forbids."""


def forbidding_models(anomaly: str) -> tuple[str, ...]:
    """All models that forbid the anomaly."""
    return tuple(name for name, forbidden in MODELS.items() if anomaly in forbidden)


def weakest_forbidding_models(anomaly: str) -> tuple[str, ...]:
    """The weakest models that forbid the anomaly: stronger ones are ruled out with them."""
    names = forbidding_models(anomaly)
    return tuple(n for n in names if not any(MODELS[m] < MODELS[n] for m in names))


def describe_anomaly(anomaly: str) -> str:
    for suffix, more in (
        ("-process", ", taking into account the order of operations in each process"),
        ("-realtime", ", taking into account real time"),
    ):
        if anomaly.endswith(suffix):
            return MEANINGS[anomaly.removesuffix(suffix)] + more
    return MEANINGS[anomaly]
