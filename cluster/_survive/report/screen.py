"""The answer on one screen of a terminal: the verdict, the entrances, the table, and the worst causes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from cluster._base.printable import printable
from cluster._experiments.checkers.numbers import counted
from cluster._survive.phrases import listed
from cluster._survive.report import gate_wording, groups, layout, wording
from cluster._survive.report.groups import Group
from cluster._survive.report.layout import wrapped
from cluster._survive.report.result import Survival

MOST_LINES = 60
_MOST_FOR_FAILURES, _MOST_FOR_A_LIST, _MOST_ROWS = 20, 5, 9
_LEAST_FOR_CAUSES = 4


def text(survival: Survival, ending: Sequence[tuple[str, str]], width: int = 120) -> str:
    """Returns the screen. `ending` has the labels and texts of the last lines, which are never broken."""
    word, sentences = gate_wording.verdict(survival)
    everything = groups.groups_of(survival)
    failing = [each for each in everything if each.fails]
    others = [each for each in everything if not each.fails]
    head = [
        wrapped(sentences, width, f"{word}  ", len(word) + 2),
        _causes(survival, failing, _MOST_FOR_FAILURES, width),
        _changes(survival, width),
        _list("What takes an entrance down:", gate_wording.entrance_lines(survival), width),
    ]
    tail = [_ending(survival, ending, width)]
    table = _table(survival, MOST_LINES - _length([*head, *tail]) - _LEAST_FOR_CAUSES - 2, width)
    room = MOST_LINES - _length([*head, table, *tail]) - 1
    causes = _causes(survival, others, max(1, room - 3), width, first=len(failing) + 1)
    remarks = _remarks(survival, MOST_LINES - _length([*head, table, causes, *tail]) - 1, width)
    return "\n\n".join("\n".join(block) for block in (*head, table, causes, remarks, *tail) if block)


def _length(blocks: Iterable[Sequence[str]]) -> int:
    """Returns their lines, with the empty ones between them."""
    return sum(len(block) + 1 for block in blocks if block) - 1


def _list(heading: str, sentences: Iterable[str], width: int, most: int = _MOST_FOR_A_LIST) -> list[str]:
    """Returns at most so many lines below the heading."""
    entries = [wrapped(sentence, width, "  ", 4) for sentence in sentences]
    if not entries:
        return []
    lines: list[str] = []
    for number, entry in enumerate(entries):
        rest = len(entries) - number
        if lines and len(lines) + len(entry) + (rest > 1) > most:
            return [heading, *lines, f"  The page has {rest} more."]
        lines += entry
    return [heading, *lines]


def _changes(survival: Survival, width: int) -> list[str]:
    if survival.gate is None:
        return []
    better = _list("Better:", gate_wording.improvements(survival.gate), width, 3)
    return [*better, *_list("To look at:", gate_wording.warnings(survival.gate), width, 3)]


def _table(survival: Survival, room: int, width: int) -> list[str]:
    if not survival.table:
        return []
    whole = [*layout.table(survival, width)][:-1]
    legend = wrapped(wording.legend(survival), width)
    if len(whole) == len(survival.table) + 1 and len(whole) + len(legend) <= room:
        return [*whole, *legend]
    legend = wrapped(wording.legend(survival, is_brief=True), width)
    return [*layout.brief_table(survival, width, max(2, min(_MOST_ROWS, room - len(legend) - 1))), *legend]


def _causes(survival: Survival, found: Sequence[Group], room: int, width: int, first: int = 1) -> list[str]:
    """Gives each group its sentence, and as many of the first as there is room for their details."""
    sentences = [_sentence(survival, group, number, width) for number, group in enumerate(found, first)]
    shown = len(found)
    while shown > 1 and sum(map(len, sentences[:shown])) + (shown < len(found)) > room:
        shown -= 1
    rest = [f"The page has {counted(len(found) - shown, 'more cause')}."] if shown < len(found) else []
    room -= sum(map(len, sentences[:shown])) + len(rest)
    lines = []
    for group, sentence in zip(found[:shown], sentences, strict=False):
        details = list(_details(survival, group, width))
        room -= len(details)
        lines += [*sentence, *details] if room >= 0 else sentence
    return [*lines, *rest]


def _sentence(survival: Survival, group: Group, number: int, width: int) -> list[str]:
    label = _label(survival, group)
    head = f"{number}. "
    return wrapped(f"{label[0].upper()}{label[1:]}: {group.sentence}", width, head, len(head))


def _label(survival: Survival, group: Group) -> str:
    category, standing = group.first.category, group.standing
    if standing is None or survival.gate is None:
        return wording.LABELS[category]
    if standing.word == "new" and not survival.gate.baseline:
        return wording.LABELS[category]
    if category == "inherent":
        return f"{standing.word} harm" if standing.word == "worse" or standing.fails else wording.LABELS[category]
    return f"{standing.word} {'harm without a known cause' if category == 'unexplained' else category}"


def _details(survival: Survival, group: Group, width: int) -> Iterator[str]:
    if group.first.category == "inherent" and not group.fails:
        return
    for label, words in wording.group_details(group.findings, group.standing).items():
        yield from _labelled(label, words, width)
    if group.standing is not None and group.standing.word in ("worse", "accepted", "uncovered"):
        yield from _labelled("Gate", gate_wording.standing_text(group.standing, survival.gate), width)
    if group.fails:
        yield from _labelled("ID", listed([finding.id for finding in group.findings]), width)


def _labelled(label: str, words: str, width: int) -> list[str]:
    head = f"   {label + ':':8}"
    return wrapped(words, width, head, len(head))


def _remarks(survival: Survival, room: int, width: int) -> list[str]:
    """Returns as much of what limits the answer as there is room for."""
    entries = [wrapped(sentence, width, "", 2) for sentence in wording.remarks(survival)]
    lines: list[str] = []
    for number, entry in enumerate(entries):
        rest = len(entries) - number
        if len(lines) + len(entry) + (rest > 1) > room:
            return [*lines, f"The page and --details have {counted(rest, 'more note')} on what limits this answer."]
        lines += entry
    return lines


def _ending(survival: Survival, ending: Sequence[tuple[str, str]], width: int) -> list[str]:
    lines = [f"{label + ':':7}{printable(words)}" for label, words in ending]
    conditions = _list("Apply the diff only if this is true:", gate_wording.conditions(survival), width)
    return [*lines, *conditions, *_list("Left out:", gate_wording.omissions(survival), width, 2)[1:]]
