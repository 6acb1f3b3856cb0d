"""Reads a scenario's `choices` (cluster/world/choices.py)."""

import re
from collections.abc import Mapping

from capstan.scenario.actions import LONGEST
from capstan.scenario.cluster_options.added import kind_in, machines_of
from capstan.scenario.model import ClusterShape
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.yaml_source import YamlPart, suggest
from cluster.base import units
from cluster.base.errors import UsageError
from cluster.config.added_hosts import CALLER, placed
from cluster.world import choices
from cluster.world.choices import Choice, Messages, Moment

MOST_CHOICES = 1000
_KEY = r"[\w./-]{1,60}"
_REQUESTS = {
    choices.READ: (re.compile(_KEY), "x"),
    choices.WRITE: (re.compile(rf"{_KEY}=[^\x00-\x1f]{{1,200}}"), "x=1"),
}
_NOW = "0s"
_EXAMPLE = "such as {kill: server-1, at: sync 3 of server-1, for: 50ms}"


def read(part: YamlPart, shape: ClusterShape, reading: ParseContext) -> dict[Choice, str]:
    """Returns the choices in their order, each with its place, and notes their problems."""
    if not part.is_list:
        reading.problems.add(
            part, f"{part.describe_type()} where a list is meant", f"each entry is a mapping, {_EXAMPLE}"
        )
        return {}
    if len(part.items()) > MOST_CHOICES:
        reading.problems.add(part, f"{len(part.items()):,} choices are too many", f"at most {MOST_CHOICES:,}")
        return {}
    found: dict[Choice, str] = {}
    for item in part.items():
        try:
            choice = _choice(item)
            _check_hosts(choice, shape)
        except UsageError as error:
            reading.problems.add_error(item, error)
            continue
        if choice in found:
            reading.problems.add(item, f"this choice stands at {found[choice]} already", "leave it out")
        found.setdefault(choice, item.place)
    return found


def _choice(item: YamlPart) -> Choice:
    """Raises UsageError without a place."""
    if not item.is_mapping:
        raise UsageError(f"{item.describe_type()} where a mapping is meant", remedy=_EXAMPLE)
    return _choice_of({name: _text(name, part) for name, part in item.fields().items()})


def made_now(given: Mapping[str, str]) -> Choice:
    """Reads a choice for a running cluster, which gives it its moment. Raises UsageError without a place."""
    if "at" in given:
        raise UsageError("this choice is made now, and takes no `at`", remedy="step to the moment first")
    for name in (name for name, text in given.items() if not text.strip(", ")):
        raise UsageError(f"`{name}` is empty", remedy="such as `kill: server-1`")
    return _choice_of({**given, "at": _NOW})


def _choice_of(fields: Mapping[str, str]) -> Choice:
    given = dict(fields)
    actions = [name for name in given if name in choices.ACTIONS]
    if len(actions) != 1:
        raise UsageError("a choice needs exactly one action", remedy=f"one of {', '.join(choices.ACTIONS)}")
    action = actions[0]
    subject = given.pop(action)
    if action in choices.OF_CLIENTS:
        choice = _of_client(action, subject, given)
    elif action == choices.HEAL and subject == choices.EVERYTHING:
        choice = Choice(action, _moment(action, given))
    elif _takes_hosts(action, subject):
        choice = Choice(action, _moment(action, given), hosts=tuple(dict.fromkeys(subject.replace(",", " ").split())))
    else:
        choice = _of_messages(action, choices.parse_messages(subject), given)
    return _with_options(choice, {name: text for name, text in given.items() if name != "at"})


def _takes_hosts(action: str, subject: str) -> bool:
    if action == choices.HEAL:
        return not choices.is_of_messages(subject)
    return action in (*choices.OF_HOSTS, choices.START)


def _of_messages(action: str, messages: Messages | Moment, given: Mapping[str, str]) -> Choice:
    if isinstance(messages, Messages):
        return Choice(action, _moment(action, given), messages=messages)
    if action == choices.HEAL:
        raise UsageError("a single message cannot be healed", remedy=f"write `deliver: {messages}`")
    if "at" not in given and action != choices.DELIVER:
        return Choice(action, messages)
    if action in (choices.DELAY, choices.REORDER):
        remedy = "write `hold` for a message that is under way; in a scenario, a message without `at` is its own moment"
        raise UsageError(f"`{action}` takes a single message only when that is sent", remedy=remedy)
    return Choice(action, _moment(action, given), under_way=messages)


def _of_client(action: str, request: str, given: Mapping[str, str]) -> Choice:
    form, example = _REQUESTS[action]
    if not form.fullmatch(request):
        remedy = f"such as `{action}: {example}`; a key is a word of up to 60 letters, and a value has 1 to 200"
        raise UsageError(f"a client cannot {action} {request!r:.80}", remedy=remedy)
    if len(given.get("through", "").replace(",", " ").split()) != 1:
        raise UsageError(f"a {action} goes through one host", remedy="name it, as in `through: store-0`")
    return Choice(action, _moment(action, given), hosts=(given["through"].strip(", "),), request=request)


def _text(name: str, part: YamlPart) -> str:
    texts = [each.text for each in part.items()] if part.is_list else [part.text]
    if not texts or not all(text and text.strip(", ") for text in texts):
        raise UsageError(f"`{name}` has {part.describe_type()} where a text is meant", remedy=_EXAMPLE)
    return ", ".join(map(str, texts))


def _moment(action: str, given: Mapping[str, str]) -> Moment:
    if "at" not in given:
        raise UsageError(
            f"this {action} has no moment", remedy="add one, such as `at: sync 3 of server-1` or `at: 1.5s`"
        )
    return choices.parse_moment(given["at"])


def _with_options(choice: Choice, given: Mapping[str, str]) -> Choice:
    offered = _options_of(choice)
    for name in given:
        if name not in offered:
            remedy = suggest(name, offered) if offered else "leave it out"
            raise UsageError(f"this {choice.action} has no field {name!r}", remedy=remedy)
    disk = given.get("disk", choice.disk)
    if disk not in choices.UNSYNCED_AFTER:
        raise UsageError(f"{disk!r} is not possible as `disk`", remedy=suggest(disk, choices.UNSYNCED_AFTER))
    if given.get("stale", "true").lower() not in ("true", "false"):
        raise UsageError(f"{given['stale']!r:.40} is not possible as `stale`", remedy="true or false")
    choice = choice._replace(may_be_stale=given.get("stale", "").lower() == "true")
    length = given.get("for", given.get("by"))
    if length is None:
        return choice._replace(disk=disk, seconds=0.0 if choice.action == choices.TIMEOUT else choice.seconds)
    seconds = units.parse_duration(length)
    if seconds > LONGEST:
        raise UsageError(f"{length} is over the limit", remedy=f"at most {units.format_duration(LONGEST)}")
    return choice._replace(disk=disk, seconds=seconds)


def _options_of(choice: Choice) -> tuple[str, ...]:
    if choice.action == choices.TIMEOUT:
        return ("by",)
    if choice.action == choices.KILL:
        return ("for", "disk")
    if choice.action in choices.OF_CLIENTS:
        return ("through", "stale") if choice.action == choices.READ else ("through",)
    return () if choice.is_instant else ("for",)


def _check_hosts(choice: Choice, shape: ClusterShape) -> None:
    """Refuses a wrong name of an added host. Other hosts may come and go, so only the run can tell of those."""
    added = placed(shape.add, *machines_of(shape))
    for name in choice.named_hosts():
        kind = kind_in(name, shape)
        is_client = name == CALLER or "-client-" in name
        must_be_added = shape.add[kind].at != "workers" if kind else shape.only == "hosts" and not is_client
        if must_be_added and name not in added:
            raise UsageError(f"there is no host {name!r}", remedy=suggest(name, added))
