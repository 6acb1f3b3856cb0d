"""A federation's controller as a value. Unlike an ordinary one, it can watch kinds that it learns of while it runs,
and it can read and write a member."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from cluster.controllers.controller import Controller
from cluster.controllers.plan import Action, Elsewhere, Object

_MEMBER = "member:"


def in_member(kind: str) -> str:
    """Returns the name under which a link's controller finds a kind of its member. Plain kinds are the hub's."""
    return _MEMBER + kind


def member_kind(kind: str) -> str:
    """Returns the kind that `in_member` was given, or "" for a kind of the hub."""
    return kind.removeprefix(_MEMBER) if kind.startswith(_MEMBER) else ""


def no_more_kinds(kind: str, obj: Object) -> Iterable[str]:
    return ()


@dataclass(frozen=True, slots=True)
class Reconciler:
    """A controller, which begins when its `kinds` are listed.

    `more_kinds` is given each object of those kinds, and returns further kinds to watch, such as those that a policy
    selects. The view's `last_sync_revision` of such a kind is 0 until it has been listed, which never happens if its
    cluster does not serve it. When it has been listed, all keys are reconciled again."""

    controller: Controller
    more_kinds: Callable[[str, Object], Iterable[str]] = no_more_kinds


def to_member(*actions: Action) -> Action:
    """Returns an action of a link's plan that carries these out in the member. All other actions go to the hub."""
    return Elsewhere(actions)
