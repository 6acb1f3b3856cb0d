"""One part of an explanation, and its form for the terminal."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from capstan.report import code_spans
from capstan.report.templates import shorten
from capstan.why.answer import Answer
from cluster.base.printable import printable

MAX_SENTENCE = 400
"""Characters of one sentence or line of a log."""
SECTIONS, SENTENCES, LOGS, LINES = 4, 16, 3, 8
"""What the terminal shows at most: sections, sentences and logs of a section, and lines of a log."""


@dataclass(frozen=True, slots=True)
class Excerpt:
    """Some lines of a container's log."""

    title: str
    lines: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Section:
    """What was seen from `since` to `until`. All of its texts are single lines without control characters."""

    title: str
    since: float
    until: float
    sentences: tuple[str, ...]
    logs: tuple[Excerpt, ...]
    chains: tuple[Answer, ...] = ()
    """The recorded causes whose headlines are among the sentences."""


def section(title: str, since: float, until: float, sentences: Iterable[str], logs: Iterable[Excerpt]) -> Section:
    """Makes a section of texts that may hold anything."""
    excerpts = tuple(Excerpt(_line(log.title), tuple(map(_line, log.lines))) for log in logs)
    lines = (code_spans.changed(sentence, _line) for sentence in sentences)
    return Section(_line(title), since, until, tuple(dict.fromkeys(lines)), excerpts)


def each_log_once(sections: Iterable[Section]) -> list[Section]:
    """Leaves out the excerpts with which an earlier section begins, since one fault often violates several checks."""
    found, shown = [], set[Excerpt]()
    for part in sections:
        found.append(replace(part, logs=tuple(log for log in part.logs if log not in shown)))
        shown.update(found[-1].logs[:LOGS])
    return found


def _line(text: str) -> str:
    return printable(shorten(text.rstrip(), MAX_SENTENCE)).replace("\n", " ")


def _foremost(sentences: Sequence[str]) -> list[str]:
    """Returns those for which the terminal has room. The details of many faults, which are indented, must not crowd out
    what the clients saw."""
    details = [n for n, sentence in enumerate(sentences) if sentence.startswith(" ")]
    left_out = set(details[max(SENTENCES // 2, SENTENCES - len(sentences) + len(details)) :])
    return [sentence for n, sentence in enumerate(sentences) if n not in left_out][:SENTENCES]


def as_lines(sections: Sequence[Section]) -> list[str]:
    lines, left_out = [], len(sections) > SECTIONS
    for part in sections[:SECTIONS]:
        lines += [f"{part.title}:", *(f"  {sentence}" for sentence in _foremost(part.sentences))]
        for log in part.logs[:LOGS]:
            lines += [f"  {log.title}:", *(f"    | {line}".rstrip() for line in log.lines[-LINES:])]
        left_out |= len(part.sentences) > SENTENCES or len(part.logs) > LOGS
    return [*lines, "The report has more of this explanation."] if left_out else lines
