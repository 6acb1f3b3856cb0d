"""A world gives the search a state of all hosts that can be copied and compared, and the steps that can follow."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.process.values import NonsenseError, readers
from capstan.course.labs.shells import Shell
from capstan.course.labs.simulation import Failure, Simulation, Solution

Step = tuple[str, tuple[int, ...]]
"""A kind of step, and the numbers of the hosts or messages that it is about."""

TRIAL = "the search"
"""The name under which a failure of the search stands among those of the trials."""
NO_EXCEPTION = "no-exception"
EVENT_SECONDS = 0.005
"""The time between two events on the page of a replay. The hosts' own clocks have nothing to do with it."""


class BrokenRule(Exception):
    """A step has broken a rule, and unsafely, since a world judges no progress. The fields are those of `Failure`."""

    def __init__(self, rule: str, sentence: str, saw: str = "") -> None:
        super().__init__(sentence)
        self.rule, self.sentence, self.saw = rule, sentence, saw


@dataclass(frozen=True, slots=True)
class Scope:
    """A family of orders. `words` says what they consist of. `share` is the part of the remaining bound that it may
    use. `limits` are for the world to read."""

    words: str
    share: float
    limits: Any


@dataclass(frozen=True, slots=True)
class Coverage:
    """All orders of the scope with up to `depth` steps were tried, or all of any length if it is `complete`."""

    scope: Scope
    states: int
    depth: int
    complete: bool = False


@dataclass(slots=True)
class Outcome:
    """The result of a search. `found` has ended it, in the last of the scopes. `doubt` says why it shows nothing.

    A sweep has no scopes, and counts its `cases` by their topic. `unsafe` is the find of a second search, which looks
    only for rules of safety. The search of scenarios counts its `runs` by their trial, and goes on to find `others`."""

    covered: list[Coverage]
    found: Failure | None = None
    doubt: str = ""
    cases: Mapping[str, int] | None = None
    unsafe: Failure | None = None
    runs: Mapping[str, int] | None = None
    others: Sequence[Failure] = ()

    @property
    def failures(self) -> list[Failure]:
        return [self.found, *self.others] if self.found else []


def text_of(order: Sequence[Step]) -> str:
    return ",".join(".".join([kind, *map(str, numbers)]) for kind, numbers in order) or "start"


class Hosts:
    """Calls the solution's hosts in any of their earlier states. `calls` counts what that has cost."""

    def __init__(self, solution: Solution) -> None:
        self.parameters = solution.parameters
        self.calls = 0
        self._process = solution.process

    def call(self, state: int, host: str, shell: type[Shell], method: str, *args: Any) -> tuple[int, Any]:
        """Returns the host's next state and the result. State 0 is a host that has not started."""
        path = f"{shell.__module__}:{shell.__name__}"
        try:
            after, result, cost = self._process.ask("_call_in_state", state, path, method, args)
            self.calls += cost
            return after, readers(getattr(shell, method))[1](result)
        except NonsenseError as error:
            raise SolutionError(f"answers nonsense: {error} ({host}, {method})") from None
        except SolutionError as error:
            raise type(error)(f"{error} ({host}, {method})") from None

    def sent(self, message: Hashable, src: str, dst: str, kind: str) -> None:
        """Draws a message on the page of a replay."""

    def arrived(self, message: Hashable) -> None:
        """Draws the arrival of a message on the page of a replay."""

    def note(self, host: str, event: str, **data: Any) -> None:
        """Draws an event on the page of a replay."""


class ReplayedHosts(Hosts):
    """Calls hosts as a trial does, so nothing is copied, and only the latest state of a host can be called."""

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim.solution)
        self._sim = sim
        self._shells: list[Shell | None] = [None]
        self._arrivals: dict[Hashable, Callable[[float], None]] = {}

    def pass_time(self, events: int = 1) -> None:
        self._sim.now = round(self._sim.now + events * EVENT_SECONDS, 6)

    def call(self, state: int, host: str, shell: type[Shell], method: str, *args: Any) -> tuple[int, Any]:
        self.pass_time()
        self._shells.append(self._shells[state] or self._sim.start(host, shell))
        return len(self._shells) - 1, getattr(self._shells[-1], method)(*args)

    def sent(self, message: Hashable, src: str, dst: str, kind: str) -> None:
        if trace := self._sim.trace:
            self._arrivals[message] = trace.send(self._sim.now, src, dst, kind, "")

    def arrived(self, message: Hashable) -> None:
        self.pass_time()
        if arrive := self._arrivals.get(message):
            arrive(self._sim.now)

    def note(self, host: str, event: str, **data: Any) -> None:
        self._sim.note(host, event, **data)


class World(ABC):
    """All hosts and the network between two steps. The constructor starts the hosts."""

    bound: int
    """The number of steps that the search takes by default. A call of the solution counts as several."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts

    @abstractmethod
    def scopes(self) -> Sequence[Scope]:
        """Returns the families of orders, which are searched one after the other."""

    @abstractmethod
    def copy(self) -> Self: ...

    @abstractmethod
    def key(self) -> Hashable:
        """Returns a value that is equal for worlds of which only one needs to be searched."""

    @abstractmethod
    def steps(self, scope: Scope | None) -> Iterable[Step]:
        """Returns the steps that can follow in the scope, or all that are possible."""

    def last_steps(self, scope: Scope) -> Iterable[Step]:
        """Returns further steps that are tried, but only as the end of an order."""
        return ()

    @abstractmethod
    def take(self, step: Step) -> bool:
        """Changes the world, and returns whether the search should go on from it. Raises BrokenRule."""

    @abstractmethod
    def describe(self, step: Step) -> str:
        """Returns a sentence for a step that is about to be taken."""

    @abstractmethod
    def views(self) -> list[str]:
        """Returns a clause on the state of each host. A replay shows those that a step has changed."""
