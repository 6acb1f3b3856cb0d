"""A moment of a simulated cluster, as a link holds it: how the cluster has started, and what was done to it when.

A link is text from anyone. So it is bounded, and it can hold only what its reader could have clicked or typed.
"""

import base64
import json
import re
import zlib
from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from cluster.base.errors import UsageError
from cluster.config.spec import parse

FORMAT = 1
MOST_LETTERS, MOST_BYTES, MOST_INPUTS, MOST_FILES, MOST_SECONDS = 60_000, 300_000, 500, 10, 3600.0
COMMAND, CLICK, FILE, INTERRUPT = "command", "click", "file", "interrupt"
_LESSON = "lesson"
"""In the links of earlier releases, a lesson is an input."""
_EARLIER_LESSONS = {"lesson-partition": "earlier-lesson-partition", "lesson-daemonset": "earlier-lesson-daemonset"}
CLICKS = ("strike", "heal", "clients", "time", "choose")
"""The operations of the page that reach the cluster."""
_FILE_NAME = re.compile(r"[A-Za-z0-9][\w-]{0,50}\.(yaml|yml|json|py)", re.ASCII)


@dataclass(frozen=True, slots=True)
class Input:
    """Something that the student has done.

    `name` is a click's operation or a file. `text` is a command line or a file's content, and `body`
    belongs to a click. A command reads in another way while the time `is_stopped`."""

    time: float
    kind: str
    name: str = ""
    text: str = ""
    body: Mapping[str, Any] = field(default_factory=dict)
    is_stopped: bool = False


@dataclass(frozen=True, slots=True)
class Moment:
    """A state of the cluster, given by what leads to it.

    `up` are the options of that command, with the seed, and `files` those that existed then. Instead of `up`, it may
    name a `lesson` of the site. `digest` is that of the cluster at `time`, as the `release` has played it."""

    up: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    inputs: tuple[Input, ...] = ()
    time: float = 0.0
    digest: str = ""
    release: str = ""
    format: int = FORMAT
    lesson: str = ""

    def all_files(self) -> list[tuple[str, str]]:
        return [*self.files.items(), *((each.name, each.text) for each in self.inputs if each.kind == FILE)]

    def with_files(self, files: Mapping[str, str]) -> Moment:
        """Returns this moment with those files saved at its end, so that going back loses none of the user's text."""
        own = dict(self.all_files())
        changed = {name: text for name, text in files.items() if own.get(name) != text}
        saved = (Input(self.time, FILE, name, text, is_stopped=True) for name, text in changed.items())
        return replace(self, inputs=(*self.inputs, *saved))

    def code(self) -> list[tuple[str, str]]:
        """Returns a title and the text of each version of a Python file."""
        versions, counts = [], Counter[str]()
        for name, text in dict.fromkeys(self.all_files()):
            if name.endswith(".py"):
                counts[name] += 1
                versions.append((name if counts[name] == 1 else f"{name}, version {counts[name]}", text))
        return versions


def check_file_name(name: str) -> None:
    if not _FILE_NAME.fullmatch(name):
        remedy = "letters, digits, - and _, and then .yaml, .json or .py"
        raise UsageError(f"{name!r:.60} is no name for a file here", remedy=remedy)


def link_of(moment: Moment) -> str:
    """Returns the part of the address after `#`. Raises UsageError if no page would open it."""
    data = asdict(moment)
    data["inputs"] = [{key: value for key, value in each.items() if value or key == "time"} for each in data["inputs"]]
    packed = zlib.compress(json.dumps(data, separators=(",", ":")).encode(), 9)
    link = base64.urlsafe_b64encode(packed).decode().rstrip("=")
    read_link(link)
    return link


def read_link(link: str) -> Moment:
    """Raises UsageError."""
    _require(len(link) <= MOST_LETTERS, f"has more than {MOST_LETTERS:,} letters")
    unpacker = zlib.decompressobj()
    try:
        text = unpacker.decompress(base64.urlsafe_b64decode(link + "==="), MOST_BYTES)
        _require(not unpacker.unconsumed_tail, f"holds more than {MOST_BYTES:,} bytes")
        data = json.loads(text if unpacker.eof else b"")
    except ValueError, zlib.error, RecursionError:
        raise UsageError("this link is damaged", remedy="copy all of it, since some programs cut long ones") from None
    _require(isinstance(data, dict) and data.get("format") == FORMAT, "has a format that this release does not know")
    moment = parse(Moment, data, place="link")
    _require(len(moment.inputs) <= MOST_INPUTS, f"has more than {MOST_INPUTS} inputs")
    _require(0 <= moment.time <= MOST_SECONDS, f"leads beyond {MOST_SECONDS:g} s")
    times = [0.0, *(each.time for each in moment.inputs), moment.time]
    _require(all(one <= other for one, other in zip(times, times[1:], strict=False)), "has its times out of order")
    _require(len(dict(moment.all_files())) <= MOST_FILES, f"has more than {MOST_FILES} files")
    for name, _ in moment.all_files():
        check_file_name(name)
    for each in moment.inputs:
        is_known = each.kind in (COMMAND, FILE, INTERRUPT, _LESSON) or (each.kind == CLICK and each.name in CLICKS)
        _require(is_known, "has an input that this release does not know")
    return _with_lesson_named(moment)


def _with_lesson_named(moment: Moment) -> Moment:
    lesson = next((each.name for each in moment.inputs if each.kind == _LESSON), None)
    if lesson is None:
        return moment
    inputs = tuple(each for each in moment.inputs if each.kind != _LESSON)
    return replace(moment, up=(), lesson=_EARLIER_LESSONS.get(lesson, lesson), inputs=inputs)


def _require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise UsageError(f"the link {otherwise}")
