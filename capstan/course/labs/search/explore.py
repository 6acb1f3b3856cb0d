"""The breadth-first search of a world, and the replay of one order of steps.

The search works on copies of the solution's states, and a copy can differ from its original. So a failure counts only
when a replay on newly started hosts shows it too.
"""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace

from capstan.course.labs.definition import OTHER_RULES, Lab
from capstan.course.labs.process.client import OutOfCpuError, SolutionError, one_line
from capstan.course.labs.rubrics import can_be_unsafe
from capstan.course.labs.scenarios import trial
from capstan.course.labs.search import sweep
from capstan.course.labs.search.once import OnceWorld
from capstan.course.labs.search.plans import PLANS
from capstan.course.labs.search.raft import ElectionWorld, LogWorld
from capstan.course.labs.search.world import (
    NO_EXCEPTION,
    TRIAL,
    BrokenRule,
    Coverage,
    Hosts,
    Outcome,
    ReplayedHosts,
    Scope,
    Step,
    World,
    text_of,
)
from capstan.course.labs.simulation import Simulation, Solution
from capstan.course.labs.trace import Trace
from cluster.base.errors import UsageError

__all__ = ["NAMES", "RULES", "Outcome", "check_of", "replay", "search"]

WORLDS: Mapping[str, Callable[[Hosts], World]] = {"once": OnceWorld, "elections": ElectionWorld, "log": LogWorld}
NAMES = (*WORLDS, *PLANS)
"""The searches that a lab.yaml can name."""
RULES = {
    NO_EXCEPTION: ("A host handles every order of messages and timers without an exception", "the lab's text"),
    "leader-complete": ("A leader has every entry that was committed in an earlier term", "Raft thesis, figure 3.2"),
}
CALL_COST = 6
"""A call of the solution takes about as long as this many steps whose calls are known already."""
MAX_ORDER = 100

Order = tuple[Step, ...]


def search(solution: Solution, factor: float, only: Collection[str] | None = None) -> Outcome:
    """Searches `factor` times as far as the lab does by default. Raises SolutionError if the CPU limit is reached.

    With `only`, it goes on past the orders that break other rules without being unsafe."""
    if solution.lab.scenarios:
        return trial.search(solution, factor)
    if solution.lab.search in PLANS:
        return sweep.search(solution, factor, only)
    for exact in (False, True):
        explorer = _Explorer(solution, only)
        broken = explorer.run(factor, exact)
        # Without a failure, the last order is replayed to see that the copies have behaved as the hosts do.
        sim, _, views = _play(solution, explorer.order)
        if sim.out_of_cpu:
            raise OutOfCpuError(sim.error)
        if found := next(iter(sim.failures.values()), None):
            return Outcome(explorer.covered, found)
        if not broken and views == explorer.views:
            return Outcome(explorer.covered)
    return Outcome([], doubt="the same calls gave other answers in a replay; do they depend on id() or hash()?")


class _Explorer:
    """One pass of the search over all scopes of a world.

    Its `order` is the one that was tried last, or after a pass without a failure the last that was kept."""

    def __init__(self, solution: Solution, only: Collection[str] | None) -> None:
        self._solution, self._only = solution, only
        self._hosts = Hosts(solution)
        self._steps = 0
        self.covered: list[Coverage] = []
        self.order: Order = ()
        self.views: list[str] = []

    def run(self, factor: float, exact: bool) -> bool:
        """Returns whether an order within the bound breaks a rule."""
        solution = self._solution
        solution.process.ask("_begin_search", solution.files, solution.lab.imports, exact)
        try:
            start = WORLDS[solution.lab.search](self._hosts)
            self._kept: tuple[World, Order] = (start, ())
            for scope in start.scopes():
                self._explore(start, scope, self._spent() + (factor * start.bound - self._spent()) * scope.share)
        except BrokenRule:
            return True
        except OutOfCpuError:
            raise
        except SolutionError:
            return True
        self.order, self.views = self._kept[1], self._kept[0].views()
        return False

    def _spent(self) -> int:
        return self._steps + CALL_COST * self._hosts.calls

    def _explore(self, start: World, scope: Scope, bound: float) -> None:
        seen, depth = {start.key()}, 0
        level: list[tuple[World, Order]] = [(start, ())]
        try:
            while level:
                following = []
                for world, order in level:
                    if self._spent() >= bound:
                        return
                    for step in world.last_steps(scope):
                        self._try(world, order, step)
                    for step in world.steps(scope):
                        if (after := self._try(world, order, step)) and (key := after.key()) not in seen:
                            seen.add(key)
                            self._kept = (after, self.order)
                            following.append(self._kept)
                level, depth = following, depth + 1
        finally:
            self.covered.append(Coverage(scope, len(seen), depth, not level))

    def _try(self, world: World, order: Order, step: Step) -> World | None:
        self._steps += 1
        self.order, after = (*order, step), world.copy()
        try:
            return after if after.take(step) else None
        except BrokenRule as broken:
            if self._is_wanted(broken.rule) and _is_judged(self._solution, broken.rule):
                raise
        except SolutionError as error:
            if self._is_wanted(NO_EXCEPTION) or isinstance(error, OutOfCpuError):
                raise
        return None

    def _is_wanted(self, rule: str) -> bool:
        return self._only is None or rule in self._only or can_be_unsafe(rule, self._solution.rubric_version)


def check_of(lab: Lab, rule: str) -> str:
    """Returns the name of the check that a failure of the search costs, which the lab may not have."""
    if rule in lab.checks:
        return rule
    return lab.requires if rule == NO_EXCEPTION and OTHER_RULES not in lab.checks else OTHER_RULES


def _is_judged(solution: Solution, rule: str) -> bool:
    check = solution.lab.checks.get(check_of(solution.lab, rule))
    return check is not None and (solution.hidden or not check.hidden)


def replay(solution: Solution, text: str) -> tuple[Simulation, list[str]]:
    """Plays an order that `lab check` has printed, and returns the traced run and the steps as numbered sentences.

    The run has an error if a step is not possible. Raises UsageError if the text is no order."""
    if not solution.lab.search:
        raise UsageError(f"lab {solution.lab.name} has no search", place="--order")
    parts = [] if text == "start" else text.split(",")
    if len(parts) > MAX_ORDER or not all(re.fullmatch(r"[a-z]+(\.[0-9]{1,4})*", part) for part in parts):
        remedy = f"copy it from a line `again:`; it has at most {MAX_ORDER} steps such as elect.0.3, between commas"
        raise UsageError("not an order of steps", place="--order", remedy=remedy)
    order = [(kind, tuple(map(int, rest))) for kind, *rest in (p.split(".") for p in parts)]
    if solution.lab.search in PLANS:
        return sweep.replay(solution, order)
    return _play(solution, order)[:2]


def _play(solution: Solution, order: Sequence[Step]) -> tuple[Simulation, list[str], list[str]]:
    """Returns the run, its steps in words, and the views of the hosts at its end."""
    sim = Simulation(solution, TRIAL, 0, Trace())
    hosts = ReplayedHosts(sim)
    steps: list[str] = []
    views: list[str] = []
    try:
        solution.process.ask("begin", solution.files, solution.lab.imports)
        world = WORLDS[solution.lab.search](hosts)
        views = world.views()
        for number, step in enumerate(order, 1):
            if step not in world.steps(None):
                sim.error = (
                    f"step {number}, {text_of([step])}, is not possible with this solution, so the order is not "
                    "judged: copy it again, or run the whole check if you have changed your code"
                )
                break
            hosts.pass_time(4)
            steps.append(one_line(f"{number}. {world.describe(step)}"))
            sim.scene(steps[-1])
            try:
                world.take(step)
            finally:
                before, views = views, world.views()
                changed = [one_line(view) for view, earlier in zip(views, before, strict=True) if view != earlier]
                steps[-1] += "".join(f"\n     {view}" for view in changed)
    except BrokenRule as broken:
        sim.require(False, broken.rule, broken.sentence, broken.saw, unsafe=True)
    except OutOfCpuError as error:
        sim.error, sim.out_of_cpu = str(error), True
    except SolutionError as error:
        sim.require(False, NO_EXCEPTION, str(error), "a host stops")
    for rule, failure in sim.failures.items():
        sim.failures[rule] = replace(failure, after="", order=text_of(order), steps=tuple(steps))
    return sim, steps, views
