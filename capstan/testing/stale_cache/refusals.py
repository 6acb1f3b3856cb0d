"""The writes of an operator that the API refused. An operator whose writes never arrive is safe only by accident."""

import json
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace

from cluster.apiserver.rest.serialization import protobuf
from cluster.base.errors import StatusError
from cluster.base.wording import counted

ALREADY_SO = (("POST", 409), ("DELETE", 404))
"""Refusals which say that the object is there, or gone, as the operator wants it."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """A write that the operator tried. `resource` includes the subresource. `name` is the object's name, or the
    beginning of one that is generated."""

    method: str
    resource: str
    name: str


@dataclass(slots=True)
class Refusals:
    """What the API answered to the writes of one run."""

    _counts: Counter[tuple[Attempt, int]] = field(default_factory=Counter)
    _messages: dict[tuple[Attempt, int], str] = field(default_factory=dict)
    _written: set[Attempt] = field(default_factory=set)

    def note(self, attempt: Attempt, status: int, answer: bytes) -> None:
        if status < 300:
            self._written.add(attempt)
        else:
            self._counts[attempt, status] += 1
            self._messages[attempt, status] = _message(answer)

    def sentences(self) -> list[str]:
        return [self._sentence(*key) for key, _ in self._counts.most_common(5)]

    def never_succeeded(self) -> dict[tuple[str, str], str]:
        """Returns, by method and resource, a sentence about a refused write for which no other one made up."""
        return {
            (attempt.method, attempt.resource): self._sentence(attempt, status)
            for attempt, status in self._counts
            if (attempt.method, status) not in ALREADY_SO and not self._is_made_up_for(attempt, status)
        }

    def _is_made_up_for(self, attempt: Attempt, status: int) -> bool:
        """Returns whether the same write succeeded, or the object was created because it was missing, or replaced.

        That an object was once created does not make up for an update of it that always fails."""
        methods = {each.method for each in self._written if replace(each, method=attempt.method) == attempt}
        return attempt.method in methods or ("POST" in methods and (status == 404 or "DELETE" in methods))

    def _sentence(self, attempt: Attempt, status: int) -> str:
        what = f"{attempt.method} {attempt.resource} {attempt.name}".strip()
        times = counted(self._counts[attempt, status], "time")
        return f"{what} was refused {times} with {status}: {self._messages[attempt, status]}"


def name_in(body: bytes) -> str:
    """Returns the name of the object in a request, or "" if it has none."""
    with suppress(ValueError, KeyError, TypeError, AttributeError, StatusError):
        metadata = (protobuf.decode(body) if body.startswith(protobuf.MAGIC) else json.loads(body))["metadata"]
        return str(metadata.get("name") or metadata["generateName"])
    return ""


def _message(answer: bytes) -> str:
    with suppress(ValueError, KeyError, TypeError):
        return str(json.loads(answer)["message"])[:200]
    return answer.decode(errors="replace")[:200]
