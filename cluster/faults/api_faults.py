"""What the API faults in force do to one request, to the watch cache and to one event of a watch."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from random import Random

from cluster.config.addresses import CLOUD
from cluster.faults.hindrances import Hindrances
from cluster.faults.rules import ApiFault, CloudFault
from cluster.faults.ruleset import RuleSet
from cluster.world.host import NO_API_FAULT, ApiFaultEffect

VERBS = {
    "table": "get",
    "log": "get",
    "renew": "update",
    "purge": "delete",
    **dict.fromkeys(("bind", "evict", "token", "exec", "attach", "portforward"), "create"),
}
"""Kubernetes' verbs (those of its audit log) for an apiserver's own, unless they begin with them as "update-status"
does."""


def kubernetes_verb(verb: str) -> str:
    return VERBS.get(verb) or verb.partition("-")[0]


@dataclass(slots=True)
class ApiFaultInjector:
    """`cluster.world.host.ApiFaults` for one host. `now` returns the world's time."""

    rules: RuleSet
    host: str
    machine: str
    now: Callable[[], float]
    rng: Random
    hindrances: Hindrances | None = None

    def request(self, user: str, verb: str, kind: str) -> ApiFaultEffect:
        """The effect on one request, which counts as evidence. `user`: a host on the bus or a user of the HTTPS API;
        `verb`: as the apiserver names it ("update-status"); `kind`: of the object."""
        if not self.rules.rules or not self.rules.has_selective():
            return NO_API_FAULT
        seconds, code, lie = 0.0, 0, False
        for rule in self._rules("slow", "overloaded", "error", "refuse", "lie"):
            if matches(rule, user, verb, kind) and self._draw(rule, user, verb):
                if rule.way == "slow":
                    seconds += rule.seconds
                elif rule.way == "lie":
                    lie = True
                else:
                    code = code or (429 if rule.way == "overloaded" else rule.code)
        return ApiFaultEffect(seconds, code, code in (500, 504) and self.rng.random() < 0.5, lie)

    def is_cache_frozen(self) -> bool:
        return bool(self.rules.rules) and self.rules.has_selective() and bool(self._rules("stale"))

    def record_stale_read(self, user: str, verb: str, kind: str, behind: bool) -> None:
        """Evidence: a frozen cache was read. `behind`: the store has something newer."""
        for rule in self._rules("stale"):
            self.rules.count(rule.id, user, verb, behind)
            if behind:
                self._note_hit(rule, user)

    def drops_event(self, user: str, kind: str) -> bool:
        """Whether this event is left out of this watch."""
        if not self.rules.rules or not self.rules.has_selective():
            return False
        hits = [self._draw(r, user, "watch") for r in self._rules("missed") if matches(r, user, "watch", kind)]
        return any(hits)

    def _draw(self, rule: ApiFault, user: str, verb: str) -> bool:
        """Whether the rule acts this time; counted either way."""
        hit = self.rng.random() < rule.probability
        self.rules.count(rule.id, user, kubernetes_verb(verb), hit)
        if hit:
            self._note_hit(rule, user)
        return hit

    def _note_hit(self, rule: ApiFault, user: str) -> None:
        if self.hindrances is not None:
            seconds = rule.seconds if rule.way == "slow" else 0.0
            self.hindrances.add(rule.id, "api", user, self.host, rule.way, seconds)

    def _rules(self, *ways: str) -> Sequence[ApiFault]:
        """Those that concern this host now."""
        now, own = self.now(), CloudFault if self.machine == CLOUD else ApiFault
        return [
            rule
            for rule in self.rules.rules
            if isinstance(rule, ApiFault)
            and type(rule) is own
            and rule.way in ways
            and rule.concerns(self.host, self.machine, now)
        ]


def matches(rule: ApiFault, user: str, verb: str, kind: str) -> bool:
    return (
        not any(user == spared or user.startswith(f"{spared}-") for spared in rule.spares)
        and (not rule.verbs or any(fnmatchcase(word, p) for p in rule.verbs for word in (verb, kubernetes_verb(verb))))
        and (not rule.kinds or any(fnmatchcase(kind.lower(), p.lower()) for p in rule.kinds))
        and (not rule.users or any(fnmatchcase(user, p) for p in rule.users))
    )
