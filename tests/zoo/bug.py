"""What a planted bug is. The bugs themselves are in `bugs/`, one file for each component.

A bug replaces one function of the product by a faulty one while a scenario runs.
If a control can switch the mechanism off, the bug uses that switch.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Literal, Protocol, get_args

from cluster.sim import SimWorld
from tests.store.raft.bugs import Patch

Component = Literal["store", "apiserver", "controllers", "scheduler", "kubelet", "proxy", "federation"]
COMPONENTS: tuple[Component, ...] = get_args(Component)
Install = Callable[[Patch], None]


@dataclass(frozen=True, slots=True)
class Bug:
    """`rule`: the rule that the bug breaks; `source`: where the rule is documented. `scenario`: the one of
    `tests.zoo.scenarios` in which it shows; `check`: the one of `capstan.checkers.registry` that must find
    it (for bugs of the store: a check of tests/store/proof)."""

    name: str
    component: Component
    rule: str
    source: str
    scenario: str
    check: str
    install: Install


class Register(Protocol):
    """A decorator for the function that installs the bug."""

    def __call__(
        self, name: str, rule: str, source: str, *, scenario: str, check: str
    ) -> Callable[[Install], Install]: ...


def register(component: Component, bugs: dict[str, Bug]) -> Register:
    """The decorator `planted` of one component: adds a bug to `bugs`."""

    def planted(name: str, rule: str, source: str, *, scenario: str, check: str) -> Callable[[Install], Install]:
        def add(install: Install) -> Install:
            bugs[name] = Bug(name, component, rule, source, scenario, check, install)
            return install

        return add

    return planted


def switch_off(patch: Patch, mechanism: str) -> None:
    """Lets every simulated world begin without this mechanism."""
    right = SimWorld.__init__

    def init(world: SimWorld, *args: Any, **options: Any) -> None:
        right(world, *args, **options)
        world.network.disabled.add(mechanism)

    patch.setattr(SimWorld, "__init__", init)
