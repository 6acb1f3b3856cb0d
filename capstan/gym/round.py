"""One round in the gym: what the player has done, and the judgement of it. Pure."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from capstan.gym.catalogue import Incident, catalogue
from cluster.api.kinds import lookup
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import program

ANSWERS = 3
"""So many wrong answers lose the round."""

Machines = Mapping[str, str]
"""The machine of each host."""


@dataclass(frozen=True, slots=True)
class Answer:
    cause: str
    places: tuple[str, ...]

    def __post_init__(self) -> None:
        causes = catalogue().causes
        if self.cause not in causes:
            raise UsageError(f"unknown cause {self.cause[:80]!r}", remedy=f"see `{program()} gym causes`")
        if not self.places:
            raise UsageError("where?", place=self.cause, remedy=f"name each {causes[self.cause].place} that has it")


def normal_place(place: str, machines: Machines, by_machine: bool) -> str:
    """One spelling for each place: deploy/web is deployment/web, node/worker-1 is worker-1."""
    word, _, name = place.partition("/")
    remedy = "a host (store-1), a machine (worker-2), or KIND/NAME (deployment/web)"
    if not name:
        if place not in machines and place not in machines.values():
            raise UsageError(f"unknown place {place[:80]!r}", remedy=remedy)
        return machines.get(place, place) if by_machine else place
    try:
        kind = lookup(word)
    except StatusError, UsageError:
        raise UsageError(f"unknown kind {word[:80]!r}", remedy=remedy) from None
    return name if kind.kind == "Node" else f"{kind.singular}/{name}"


@dataclass(slots=True)
class Round:
    """Times are the world's. `boot`: when the cluster was started. `due`: when the incident is to
    begin. `rules`: the fault rules that await a repair, with their machines. `ended`: why the round was lost."""

    name: str
    seed: int
    boot: float
    due: float
    drawn: dict[str, str] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    struck: float | None = None
    detected: float | None = None
    named: float | None = None
    recovered: float | None = None
    hints: int = 0
    wrong_answers: int = 0
    needless_repairs: int = 0
    ended: str = ""

    @property
    def incident(self) -> Incident:
        return catalogue().incidents[self.name].at(self.drawn)

    @property
    def outcome(self) -> str:
        return "lost" if self.ended else "open" if self.named is None or self.recovered is None else "solved"

    def hint(self) -> Sequence[str]:
        """All hints so far, with one more."""
        if self.struck is None:
            return ["Nothing is broken yet."]
        self.hints = min(self.hints + 1, len(self.incident.hints))
        return self.incident.hints[: self.hints]

    def answer(self, answer: Answer, machines: Machines, now: float) -> bool:
        """UsageError, and no attempt is spent, for a place that cannot be meant."""
        by_machine = catalogue().causes[answer.cause].place == "machine"
        places = {normal_place(place, machines, by_machine) for place in answer.places}
        right = (
            self.struck is not None
            and answer.cause == self.incident.cause
            and places == {machines.get(place, place) if by_machine else place for place in self.incident.places}
        )
        if self.named is None and right:
            self.named = now
            self._detect(now)
        elif self.named is None:
            self.wrong_answers += 1
            if self.wrong_answers >= ANSWERS:
                self.ended = f"{ANSWERS} wrong answers"
        return right

    def repair(self, part: str, place: str, machines: Machines, now: float) -> list[str]:
        """The rules that this repair removes."""
        if (machine := normal_place(place, machines, True)) not in machines.values():
            raise UsageError(f"{place[:80]!r} is not a machine", remedy="such as master-0 or worker-2")
        fits = self.struck is not None and catalogue().causes[self.incident.cause].part == part
        found = [rule for rule, own in self.rules.items() if fits and own == machine]
        for rule in found:
            del self.rules[rule]
            self._detect(now)
        self.needless_repairs += not found
        return found

    def saw_rules(self, in_force: Collection[str]) -> None:
        if any(rule not in in_force for rule in self.rules):
            self.ended = "the fault was removed by `heal`, not found and repaired"

    def examined(self, symptoms: Sequence[str], began: float, now: float) -> None:
        """A fault that was only worked around is not mended, and a cluster that breaks again has not recovered."""
        if self.struck is None or began < self.struck:
            return
        if symptoms:
            self._detect(began)
            self.recovered = None
        elif not self.rules and self.recovered is None:
            self._detect(began)
            self.recovered = now

    def _detect(self, now: float) -> None:
        if self.detected is None:
            self.detected = now

    def report(self) -> dict[str, Any]:
        """While the round is open it gives nothing away, not even whether the incident has begun."""
        data: dict[str, Any] = {
            "outcome": self.outcome,
            "named": self.named is not None,
            "mended": self.recovered is not None,
            "hints_used": self.hints,
            "wrong_answers": self.wrong_answers,
            "needless_repairs": self.needless_repairs,
        }
        if self.outcome == "open":
            return data
        data |= {"reason": self.ended, "incident": self.name, "seed": self.seed}
        if self.struck is not None:
            for word, at in (("detect", self.detected), ("name", self.named), ("recover", self.recovered)):
                data[f"seconds_to_{word}"] = None if at is None else round(at - self.struck, 1)
            shown = ("area", "grade", "cause", "places", "explanation", "remedy")
            data |= {name: getattr(self.incident, name) for name in shown}
        return data
