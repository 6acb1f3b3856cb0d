"""Reads which safeguards each workload has, such as a second replica or a probe.

Runs cannot tell a flaw that a change has made from one that it has only uncovered, since one cause hides another.
The safeguards of two answers can."""

import math
from collections.abc import Collection, Mapping
from typing import NamedTuple

from capstan.scenario.user_workloads import notices_hangs
from capstan.survival.application import placement
from capstan.survival.application.model import Workload, patience
from capstan.survival.application.pod_timing import hook_of, pre_stop_sleep
from capstan.survival.application.setup import Setup
from capstan.survival.application.statefulness import nature_of
from capstan.survival.phrases import by_key
from capstan.survival.trials.faults import FAULTS, first_answer

Held = Mapping[str, float]
"""The keys of a workload's safeguards, each with the seconds by which it delays the start or the end of a pod."""


class Safeguard(NamedTuple):
    """A setting that protects a workload.

    Its lack is one of the causes that it `prevents`. It lengthens an outage under the faults that it `delays`.
    If it `is_gradual`, more seconds protect better. A delay beyond `most` seconds is no cost but a regression."""

    title: str
    prevents: Collection[str] = ()
    delays: Collection[str] = ()
    is_gradual: bool = False
    most: float = math.inf


REPLICAS, ROLLING_UPDATE, _ONE_WRITER = "replicas", "rollingUpdate", "oneWriter"
_MOST_FOR_A_PROBE = 60.0
SAFEGUARDS = {
    REPLICAS: Safeguard("a second replica", ("one-replica", "single-instance")),
    ROLLING_UPDATE: Safeguard("a rollout that keeps a pod", ("recreate", "max-unavailable", "no-surge")),
    _ONE_WRITER: Safeguard("a rollout without two writers", delays=("rollout",)),
    "readinessProbe": Safeguard("a readiness probe", ("no-readiness-probe",), FAULTS, most=_MOST_FOR_A_PROBE),
    "askingProbe": Safeguard("a readiness probe that asks for an answer", ("shallow-probe",)),
    "livenessProbe": Safeguard("a liveness probe", ("no-liveness-probe",)),
    "askingLiveness": Safeguard("a liveness probe that asks for an answer", ("no-liveness-probe",)),
    "patientLiveness": Safeguard("a more patient liveness probe", (), ("hang",), True, _MOST_FOR_A_PROBE),
    "startupProbe": Safeguard("a startup probe", delays=FAULTS, most=_MOST_FOR_A_PROBE),
    "preStop": Safeguard("a preStop hook", ("no-graceful-shutdown",), FAULTS, is_gradual=True),
    "gracePeriod": Safeguard("a longer grace period", delays=("hang",), is_gradual=True),
    "budget": Safeguard("a disruption budget", ("no-disruption-budget",)),
    "nodeSpread": Safeguard("a spread over nodes", ("one-node",)),
    "zoneSpread": Safeguard("a spread over zones", ("one-zone",)),
}
_AGAINST = by_key((cause, key) for key, safeguard in SAFEGUARDS.items() for cause in safeguard.prevents)
SHORTCOMINGS = {
    "readinessProbe": ("long-initial-delay",),
    "askingProbe": ("slow-readiness-probe",),
    "askingLiveness": ("slow-liveness-probe", "long-grace-period"),
    "startupProbe": ("long-initial-delay",),
    "preStop": ("sidecar-ends-first", "hook-outlasts-grace"),
}
"""The causes that say that a safeguard could be better. It is still better than none."""


def safeguards_of(setup: Setup) -> dict[str, Held]:
    """Returns those of each workload, by NAME.NAMESPACE."""
    return {f"{each.ref.name}.{each.ref.namespace}": _held_by(setup, each) for each in setup.workloads}


def _held_by(setup: Setup, workload: Workload) -> Held:
    server, nature = setup.server_of(workload).container, nature_of(setup.application, workload)
    is_alone = workload.replicas == 1
    has_one_writer = is_alone and not workload.surges and bool(nature and nature.keeps_data)
    spread = workload.pod.get("topologySpreadConstraints") or ()
    places = {rule["topologyKey"] for rule in (*spread, *placement.pod_terms(workload.pod, "podAntiAffinity"))}
    facts = {
        REPLICAS: not is_alone,
        ROLLING_UPDATE: has_one_writer or (workload.down_in_rollout or 0) < workload.replicas,
        _ONE_WRITER: has_one_writer,
        "askingProbe": notices_hangs(server.get("readinessProbe")),
        "livenessProbe": "livenessProbe" in server,
        "askingLiveness": notices_hangs(server.get("livenessProbe")),
        "budget": not is_alone and bool(setup.application.budgets(workload)),
        "nodeSpread": not is_alone and bool(places),
        "zoneSpread": not is_alone and not places.isdisjoint(placement.ZONE_KEYS),
    }
    held = {key: 0.0 for key, is_held in facts.items() if is_held}
    held["gracePeriod"] = workload.grace_period()
    for probe in ("readinessProbe", "startupProbe"):
        if probe in server:
            held[probe] = max(map(first_answer, workload.probes(probe)))
    if facts["askingLiveness"]:
        held["patientLiveness"] = patience(server["livenessProbe"])
    if hook_of(server, "preStop"):
        held["preStop"] = min(pre_stop_sleep(server), workload.grace_period())
    return held


class Revision(NamedTuple):
    """The safeguards of one workload in the baseline and in this answer."""

    before: Held
    now: Held

    @property
    def gained(self) -> set[str]:
        return self.now.keys() - self.before.keys()

    def lost(self, cause: str) -> str:
        """Returns the title of the safeguard against this cause if it was removed, or else ""."""
        removed = self.before.keys() - self.now.keys()
        return next((SAFEGUARDS[key].title for key in _AGAINST.get(cause, ()) if key in removed), "")

    def has_gained_against(self, cause: str) -> bool:
        return not self.gained.isdisjoint(_AGAINST.get(cause, ())) and not self.still_lacks(cause)

    def is_shortcoming_of_gain(self, cause: str) -> bool:
        return any(cause in SHORTCOMINGS.get(key, ()) for key in filter(self._is_improved, self.now))

    def _is_improved(self, key: str) -> bool:
        return key not in self.before or (SAFEGUARDS[key].is_gradual and self.now[key] > self.before[key])

    def still_lacks(self, cause: str) -> bool:
        return any(key not in self.now for key in _AGAINST.get(cause, ()))

    def delays(self, fault: str) -> dict[str, float]:
        """Returns the titles of the added safeguards that lengthen an outage under this fault, with their seconds."""
        delays = {}
        for key, seconds in self.now.items():
            safeguard = SAFEGUARDS[key]
            added = math.inf if key == _ONE_WRITER else seconds - self.before.get(key, 0.0)
            if fault in safeguard.delays and added > 0 and self._is_improved(key):
                delays[safeguard.title] = min(added, safeguard.most)
        return delays
