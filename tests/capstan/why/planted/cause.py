"""What a cause states before it is planted: the question, the symptom, and the roots that are right."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.why.answer import Root
from tests.capstan.why.planted.application import Application, Ref


@dataclass(frozen=True)
class Field:
    """A field of a manifest, or anything below that field."""

    subject: Ref
    path: str

    def matches(self, root: Root) -> bool:
        if root.subject != str(self.subject):
            return False
        return root.field == self.path or root.field.startswith((f"{self.path}.", f"{self.path}["))


@dataclass(frozen=True)
class Program:
    """The program in the container at `path`, which fails for reasons of its own."""

    subject: Ref
    path: str

    def matches(self, root: Root) -> bool:
        return root.kind == "program" and Field(self.subject, self.path).matches(root)


@dataclass(frozen=True)
class Named:
    """An object that is missing or in the way. A root may have it as its subject or as the other object."""

    ref: Ref

    def matches(self, root: Root) -> bool:
        return root.kind != "fault" and str(self.ref) in (root.subject, root.other)


@dataclass(frozen=True)
class Request:
    """Something that the user has done to an object."""

    subject: Ref

    def matches(self, root: Root) -> bool:
        return root.kind == "request" and root.subject == str(self.subject)


@dataclass(frozen=True)
class Injected:
    """A fault, by its ids."""

    ids: Sequence[str]

    def matches(self, root: Root) -> bool:
        return root.kind == "fault" and root.fault in self.ids


Expected = Field | Program | Named | Request | Injected


@dataclass(frozen=True)
class Case:
    """A cause in one application. `plant` brings it about, and `why` is asked `about` an object once `symptom` holds.

    Each of `right` is a true name of the cause. If the cause is a fault, `plant` returns it, and only it is right.
    `then` is what the user asks of the cluster afterwards, such as more replicas or a drain. That is never the cause,
    but a drain or a deletion may be named after the cause: `then` returns the drain, and `beside` has the deletion.
    It also has a field without which the fault would have done no harm."""

    about: Ref
    plant: Callable[[], Any]
    symptom: Callable[[], Any]
    right: Sequence[Expected] = ()
    then: Callable[[], Any] = lambda: None
    beside: Sequence[Expected] = ()


@dataclass(frozen=True)
class Cause:
    """An entry of the list. `prepare` may add healthy objects to the application, which has the parts in `needs`.

    `options` are those of the cluster. A cause that `stops_writes` comes after both harmless changes."""

    prepare: Callable[[Application], Case]
    source: str
    needs: Sequence[str]
    options: Mapping[str, Any]
    stops_writes: bool

    @property
    def name(self) -> str:
        return self.prepare.__name__.replace("_", "-")


def cause(
    source: str, *needs: str, stops_writes: bool = False, **options: Any
) -> Callable[[Callable[[Application], Case]], Cause]:
    """Makes a function an entry of the list. `source` says where the cause is described."""
    return lambda prepare: Cause(prepare, source, needs, options, stops_writes)
