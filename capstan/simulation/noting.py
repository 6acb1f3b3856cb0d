"""Lets a simulated cluster's log of inputs know what Capstan has done to it. Other worlds keep no such log."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from capstan.scenario.actions import ACTIONS
from cluster.base.errors import UsageError
from cluster.faults.held.listing import faults_in
from cluster.faults.held.owners import origin
from cluster.faults.rules import POD

if TYPE_CHECKING:
    from capstan.nemesis.actions.action import ActionContext, ActionResult
    from capstan.nemesis.named_faults import Act
    from capstan.scenario.model import Step
    from cluster.world.interface import World

_IS_PART: ContextVar[bool | None] = ContextVar("is part of an action", default=None)
"""Whether the writes of the present task are parts of an action that is noted as a whole, or None outside of any."""


@runtime_checkable
class _LogsInputs(Protocol):
    def note_action(self, action: Mapping[str, Any]) -> None: ...

    def note_spec(self, data: bytes) -> None: ...


def note_spec(world: World, file: Path) -> None:
    if isinstance(world, _LogsInputs):
        world.note_spec(file.read_bytes())


def is_part_of_action() -> bool:
    """Returns whether a write belongs to a fault or a change, as a drain's evictions do, and so is not noted itself."""
    is_part = _IS_PART.get()
    return "fault" in origin() if is_part is None else is_part  # the undo of a fault comes after its action


@contextmanager
def _writes_as_parts(is_part: bool) -> Iterator[None]:
    before = _IS_PART.get()
    _IS_PART.set(is_part)
    try:
        yield
    finally:
        _IS_PART.set(before)  # a token would be refused when a simulated world closes this block from outside


@contextmanager
def _as_one_action(world: _LogsInputs, since: float, text: str, *, may_stay_half_done: bool) -> Iterator[None]:
    """Notes an action that fails half way, without an entry. A UsageError comes before anything is changed."""
    try:
        with _writes_as_parts(True):
            yield
    except UsageError, GeneratorExit:
        raise
    except BaseException:
        if may_stay_half_done:
            world.note_action({"since": since, "text": f"{text} (unfinished)", "writes": True})
        raise


@contextmanager
def noted_change(world: World, text: str, entry: Mapping[str, Any] | None, names: Sequence[str]) -> Iterator[None]:
    """Notes this block as one action. `names` are the workers or members that it adds or removes."""
    if not isinstance(world, _LogsInputs):
        yield
        return
    since = world.time()
    with _as_one_action(world, since, text, may_stay_half_done=True):
        yield
    world.note_action({"since": since, "text": text, "entry": entry, "writes": True, "names": list(names)})


def note_boot(world: World, host: str) -> None:
    """Notes that a user has booted a host that no fault has held down."""
    if isinstance(world, _LogsInputs):
        fields = {"text": f"restart {host}", "entry": {"restart": host}, "names": [host]}
        world.note_action({"since": world.time(), "writes": False, **fields})


async def noted_step(world: World, act: ActionContext, carry_out: Act) -> ActionResult:
    """Carries out an entry of a timeline, and notes it."""
    if not isinstance(world, _LogsInputs):
        return await carry_out()
    if _is_noted_by_its_writes(act.step):
        with _writes_as_parts(False):
            return await carry_out()
    from capstan.nemesis.entries import entry_of, names_of  # real processes do without these imports

    spec, since = ACTIONS[act.step.action], world.time()
    writes = spec.is_stored or spec.deletes or spec.reshapes
    before = await _faults_in_force(world) if spec.ends else set()
    asked = " ".join([act.step.action, *(target.text for target in act.step.args.get("targets") or ())])
    with _as_one_action(world, since, asked, may_stay_half_done=writes or spec.is_slow):
        result = await carry_out()
    fields = {"since": since, "text": result.name, "writes": writes, "ends": bool(spec.ends)}
    if spec.reversible:
        fields["ids"] = [result.id] if result.id else list(result.rules)
    if _only_lets_pods_go(act.step, result):
        # Of several pods on one node, an entry might choose another than the fault's. So the fault's own end is saved.
        world.note_action(fields)
        return result
    if spec.ends:
        fields["overrules"] = sorted(before - await _faults_in_force(world))
    world.note_action({**fields, "entry": entry_of(act, result), "names": names_of(act, result)})
    return result


def _is_noted_by_its_writes(step: Step) -> bool:
    """The answers to its writes say which objects such an entry has changed, and how."""
    return ACTIONS[step.action].group == "objects" and not step.args.get("targets")


def _only_lets_pods_go(step: Step, result: ActionResult) -> bool:
    if not ACTIONS[step.action].ends or not all(name.startswith(POD) for name in result.targets):
        return False
    released = {name for name, _, hit, _ in result.hits if hit}
    return ACTIONS[step.action].ends == "paused" or (
        released == set(result.targets) and step.args.get("disk") != "wipe"
    )


async def _faults_in_force(world: World) -> set[str]:
    return {row["id"] for row in faults_in(await world.call("status"))}
