"""Words the results of replays."""

from collections.abc import Sequence

from capstan.why.answer import Root
from capstan.why.evidence import Evidence
from capstan.why.replay import edits
from capstan.why.replay.inputs import Edit, Injected, Input, is_creation
from capstan.why.replay.omissions import Omission, numbers_of
from capstan.why.replay.oracle import Outcome
from capstan.why.situation import Situation
from capstan.why.words import fault_clause, title

_CANNOT = {
    "fault": "the replay has no input for this fault",
    "request": "you have not made this change of that object yourself",
    "manifest": "you have not written this field with another value, and it cannot be removed",
    "program": "you have not written this container otherwise, and a replay cannot mend its program",
    "machine": "it is no input",
}


def phrase(omission: Omission, inputs: Sequence[Input]) -> str:
    """Returns what can follow "without"."""
    for change in omission.fields:
        field, edit = f"{edits.path_of(change.keys)} of {title(change.subject)}", inputs[change.first]
        if sum(map(change.undoes, inputs[change.first :])) > 1 and not is_creation(edit):
            return f"your changes of {field} from {edit.time:.1f} s on"
        return field if change.value is edits.ABSENT else f"your change of {field} at {edit.time:.1f} s"
    return " and ".join(_named(inputs[number]) for number in sorted(omission.left_out))


def of_fault(text: str) -> str:
    return f"the fault `{text}`"


def _named(each: Input) -> str:
    if isinstance(each, Injected):
        return of_fault(each.text)
    noun = "deletion" if each.is_deletion else "creation" if each.before is None else "change"
    return f"your {noun} of {_written(each)} at {each.time:.1f} s"


def _written(edit: Edit) -> str:
    return f"{field} of {title(edit.subject)}" if (field := _field_of(edit)) else title(edit.subject)


def _field_of(edit: Edit) -> str:
    """Returns the field that a write has changed, if there is only one."""
    if edit.is_deletion or edit.before is None or edit.after is None:
        return ""
    fields = edits.changed_fields(edit.before, edit.after)
    return edits.path_of(fields[0]) if len(fields) == 1 else ""


def root_of(number: int, inputs: Sequence[Input], evidence: Evidence) -> Root:
    each = inputs[number]
    for fault in evidence.faults:
        if numbers_of(fault, inputs) == [number]:
            return Root("fault", fault_clause(fault, evidence.machines), fault.id)
    if isinstance(each, Injected):
        return Root("fault", f"you injected the fault `{each.text}`")
    verb = "deleted" if each.is_deletion else "created" if each.before is None else "changed"
    return Root("request", f"you {verb} {_written(each)}", subject=each.subject, field=_field_of(each))


def _result(replayed: Situation, original: Situation) -> str:
    """The same words may stand for another state, so the sentence then says what differs."""
    if replayed.roots and any(each not in original.shortfalls for each in replayed.shortfalls):
        return f"{replayed.text}. The obstacle then is that {_because(replayed.roots)}"
    new = [each for each in replayed.shortfalls if each not in original.shortfalls and each.has not in replayed.text]
    if new:
        return f"{replayed.text}. It then wants {new[0].wants}, and has {new[0].has}"
    if replayed.text != original.text:
        return replayed.text
    if replayed.shortfalls:
        left = replayed.shortfalls[0]
        return f"{replayed.text}. A part of the difference is gone, but it still wants {left.wants}, and has {left.has}"
    if original.shortfalls:
        return f"{replayed.text}, and all is as wanted"
    last_shift = original.since - replayed.since
    first_shift = min(original.times, default=0.0) - min(replayed.times, default=0.0)
    seconds, which = (last_shift, "last") if abs(last_shift) >= abs(first_shift) else (first_shift, "first")
    direction = "earlier" if seconds > 0 else "later"
    return f"{replayed.text} then too, but its {which} change is {abs(seconds):.0f} s {direction} than in the original"


def confirmed(phrase: str, replayed: Situation, original: Situation) -> str:
    return f"Without {phrase}: {_result(replayed, original)}."


def found(phrase: str, replayed: Situation, original: Situation) -> str:
    return f"{confirmed(phrase, replayed, original)} So it has taken that input too."


def redundant(phrases: Sequence[str], replayed: Situation, original: Situation) -> str:
    first, *others = phrases
    whole = "both" if len(others) == 1 else "all of these"
    alone = f"Without {first} alone nothing changes, because of {' and '.join(others)}."
    return f"{alone} Without {whole}: {_result(replayed, original)}."


def withdrawn(phrase: str) -> str:
    return f"Without {phrase} nothing changes, so that root is withdrawn."


def undecided(root: Root, reason: str) -> str:
    return f'A replay cannot decide on "{root.text}": {reason}.'


def other_facts(replayed: Situation) -> str:
    return f"without it the host makes the same decision with other facts ({replayed.text})"


def cannot_take_away(root: Root) -> str:
    return _CANNOT[root.kind]


def not_repeated(control: Outcome, original: Situation) -> str:
    cause = f", perhaps since {control.failed[0]}" if control.failed else ""
    return f"even with all inputs the replay ends otherwise ({_result(control.situation, original)}){cause}"


def _because(roots: Sequence[Root]) -> str:
    return ", and because ".join(dict.fromkeys(root.text.rstrip(".") for root in roots))


def headline(original: Situation, roots: Sequence[Root]) -> str:
    if not roots:
        return f"{original.text}, and no replay has found a cause."
    because = _because(roots)
    if original.shortfalls:
        return f"{original.text} because {because}."
    return f"{original.text}. It came to this because {because}."
