"""What the clients of the store have seen, in the page's words: on each side of a cut, and after its healing."""

from collections.abc import Hashable, Sequence
from typing import Any

from capstan.ui.view.cut_writes import Agreement, CutWrites, Machines
from capstan.ui.view.ledger import NO_ANSWER, OUTCOMES, READ, REFUSED, STALE, Ledger

MOST_LOST = 3
"""So many of the lost writes are shown by value, the latest ones."""
LONGEST_VALUE = 16


def describe_answers(ledger: Ledger, machines: Sequence[str], *, is_cut: bool) -> dict[str, Any]:
    """Returns the counts and the latest answers of a side, and whether it gives `stale` answers.

    The side that has written last reads the newest value for a moment. So during a cut, earlier reads count too."""
    rows, answers = ledger.rows(machines), ledger.answers(machines)
    is_stale = any(answer.outcome == STALE for answer in answers.values())
    if is_cut and READ in rows:
        is_stale |= rows[READ][OUTCOMES.index(STALE)] > 0
    shown = {row: {"outcome": answer.outcome, "value": _shown(answer.value)} for row, answer in answers.items()}
    return {"ledger": rows, "key": ledger.key, "answers": shown, "stale": is_stale}


def describe_healing(cut: CutWrites | None) -> dict[str, Any] | None:
    """Says what became of the writes of a cut that has healed. Returns None if there is nothing to say."""
    if cut is None or not cut.is_healed or not cut.has_writes:
        return None
    agreement, refusals = cut.agreement, _refusals(cut)
    if agreement is None:
        if cut.is_overwritten:
            title, text = "The cut has healed", "New writes hide whether a write of the cut was lost."
        else:
            title, text = "The cut has healed", "The sides have not yet read the same value."
        return {"tone": "down", "title": title, "text": " ".join((text, *refusals))}
    tone, title, sentences = _verdict(agreement)
    lost = [_shown(write.value) for write in agreement.lost[-MOST_LOST:]]
    values = {"survivor": _shown(agreement.value), "lost": lost, "moreLost": len(agreement.lost) - len(lost)}
    return {"tone": tone, "title": title, "text": " ".join((*sentences, *refusals)), "agreed": values}


def _verdict(agreement: Agreement) -> tuple[str, str, list[str]]:
    """Returns the tone, the title and the sentences."""
    if count := len(agreement.lost):
        title = "1 acknowledged write was lost" if count == 1 else f"{count} acknowledged writes were lost"
        if agreement.may_be_more:
            title = f"At least {title}"
        losers = " and ".join(_name(side) for side in sorted({write.side for write in agreement.lost}))
        return "fail", title, [f"Writes on {losers} have lost to one from a side that never read them."]
    if agreement.keeps_all:
        return "ok", "No acknowledged write was lost", []
    return "down", "The clients agree again", ["Their reads do not tell whether a write was lost."]


def _refusals(cut: CutWrites) -> list[str]:
    """Returns a sentence for each side on which writes were tried, and none was acknowledged."""
    sentences = []
    for side in cut.sides:
        refused, unanswered = cut.failures[side, REFUSED], cut.failures[side, NO_ANSWER]
        if refused + unanswered and not cut.acknowledged_on(side):
            counts = [f"{refused} refused"] if refused else []
            counts += [f"{unanswered} without an answer"] if unanswered else []
            sentences.append(f"During the cut, {_name(side)} took no write: {', '.join(counts)}.")
    return sentences


def _name(side: Machines) -> str:
    return f"the side of {side[0]}"


def _shown(value: Hashable) -> str | None:
    if value is None:
        return None
    text = str(value)
    return text if len(text) <= LONGEST_VALUE else f"{text[: LONGEST_VALUE - 1]}…"
