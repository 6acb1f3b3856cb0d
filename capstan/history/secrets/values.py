"""The one filter that keeps secret values out of all that people see or publish: reports, the screen and journals.

`places.py` finds the values in data, such as a scenario or an object. `search.py` masks those that were found
wherever they stand in free text, such as a log or an error.

A run is masked once, when it is built or loaded (`Secrets.in_run`). Only its journal stays as it was: if two hosts
have decided on different passwords, a check of agreement must not see two equal masks. So the run carries its filter,
which masks the verdict, the answers of `why` and the journal that a page shows.

Whatever is learnt here is also noted for the command's terminal (`cluster.base.secret_notes`). A scenario is written
with `mode_for`, because a replay needs its values.
"""

import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from capstan.history.record import Operation
from capstan.history.run import (
    EVENT_SPOOLING,
    ContainerLog,
    InjectedFault,
    MemberRecord,
    ObjectEvent,
    Run,
    TimelineEvent,
)
from capstan.history.secrets.credentials import credentials_in, is_literal, unnamed_credentials_in
from capstan.history.secrets.literal_places import may_have_literals, without_literals
from capstan.history.secrets.places import SecretPlaces, documents_in, without_compared_values
from capstan.history.secrets.search import MASK, MIN_LENGTH, SecretSearch, with_masks
from cluster.base.errors import UsageError
from cluster.base.secret_notes import note_values
from cluster.config.added_hosts import AddedHosts
from cluster.journal.decisions import own_words
from cluster.journal.decisions.values import DECISION
from cluster.journal.records import JOURNAL_SPOOLING, Record
from cluster.journal.shown_states import STATE, with_values

if TYPE_CHECKING:
    import yaml

PRIVATE, ORDINARY = 0o600, 0o644
NOT_OF_HELM = "type!=helm.sh/release.v1"
"""Helm keeps each release in a Secret, whose one value is a large archive that no text quotes."""
_MIN_WHOLE_LENGTH = 3
"""A shorter value of a Secret equals a count of replicas too often to tell anything."""
_PROSE = ("reason", "problem", "summary", "because")
"""The fields of a verdict and of a run's final state that have sentences."""
_COMPARED_ARGS = ("way", "namespace")
"""Checks and explanations compare these texts among the arguments of a fault."""
_PROSE_OF_META = ("title", "problem", "problem_kind")
_VOCABULARY = frozenset("outcome expected said about missing kind origin rule check key action type".split())
"""These fields of a result hold words of ours, which code compares."""
_QUOTING = frozenset("message error text line output".split())
"""These fields of a journal's note quote a program, even if they have a single word."""
_PASSWORD_FACT = re.compile(r"(password|passwd|passphrase|api[-_]?key)$", re.IGNORECASE)
"""Facts have fewer secret names than settings have, because algorithms pass tokens around and lock keys."""
_TOKEN_FACT = re.compile(
    r"(token|secret|credential|authorization|cookie|jwt|(access|secret|private)[-_]?key)s?$", re.IGNORECASE
)
"""Such a fact is secret unless it is a number, as a fencing token is, or the name of a host, as a ring's token is."""


class _Scalar(NamedTuple):
    """A value that begins in this `line` of a file. A key has only its line."""

    line: int
    value: str = ""
    is_masked: bool = False


class Secrets:
    """The values of Secrets, and the passwords and tokens, in some scenarios, objects or files.

    It is true if any of these has one. The value `placeholder` is no secret."""

    def __init__(self, *sources: Any, placeholder: str = "") -> None:
        self._placeholder = placeholder
        self._is_found = False
        self._search = SecretSearch()
        self.add(*sources)

    @classmethod
    def of_text(cls, scenario: str) -> Secrets:
        """Returns the values that the text of a scenario has itself, without those of the files that it names."""
        return cls(documents_in(scenario))

    def __bool__(self) -> bool:
        return self._is_found

    # ── learning ─────────────────────────────────────────────────────────────────────────────────────────────

    def add(self, *sources: Any) -> None:
        """Learns the values in plain data, which may be any part of a scenario or a list of objects."""
        places = SecretPlaces(self._placeholder)
        places.masked(sources)
        self._learn(places)

    def add_records(self, root: Any) -> None:
        """Learns the values in every field of a dataclass and of those inside it, such as a scenario or a spec.

        A mapping with the metadata `has_fields` is read as a record of its own. Its keys are names of ours, whereas
        the `key` in a user's `args` may well be a password."""
        records, found = [root], []
        for record in records:  # it grows meanwhile
            # The fields that are not compared say only where it was written.
            values = {each.name: getattr(record, each.name) for each in fields(record) if each.compare}
            inner = [values.pop(each.name) for each in fields(record) if each.metadata.get("has_fields")]
            found.append({name: _plain(value, records) for name, value in values.items() if value})
            found += _plain(inner, records)
        self.add(found)

    def add_decisions(self, records: Iterable[Record]) -> None:
        """Learns the passwords that the user's hosts have stated as facts or shown, wherever they have got them."""
        facts = (fact for record in records for fact in _stated(record))
        self.add_values(secret for name, value in facts for secret in self._secrets_of_fact(name, value))

    def _secrets_of_fact(self, name: Any, value: Any) -> Iterator[str]:
        if isinstance(value, Mapping):
            for key, inner in value.items():
                yield from self._secrets_of_fact(key, inner)
        elif isinstance(value, list):
            for item in value:
                yield from self._secrets_of_fact(name, item)
        elif self.is_secret_fact(name, value):
            yield value
        elif isinstance(value, str) and len(value) >= MIN_LENGTH:
            yield from (credential.value for credential in unnamed_credentials_in(value))

    def is_secret_fact(self, name: Any, value: Any) -> bool:
        """Returns whether a value that the user's code has under this name is a password or a token."""
        if not isinstance(value, str) or not isinstance(name, str):
            return False
        if _PASSWORD_FACT.search(name):
            return is_literal(value)
        if not _TOKEN_FACT.search(name) or not is_literal(value):
            return False
        return not value.isdecimal() and not self._search.is_part_of_name(value)

    def add_objects(self, kind: str, objects: Iterable[Mapping[str, Any]]) -> None:
        """Learns the values in a cluster's objects. Their statuses are left out, because these quote programs, and a
        sentence such as `token: expired` would make a secret of an ordinary word."""
        self.add([{**obj, "kind": kind, "status": None} for obj in objects])

    def add_values(self, values: Iterable[str]) -> None:
        places = SecretPlaces(self._placeholder)
        for value in values:
            places.hide(value)
        self._learn(places)

    def add_names(self, names: Iterable[str]) -> None:
        """Learns names that stay readable even if a Secret has a part of one as its value."""
        places = SecretPlaces()
        places.names.update(names)
        self._learn(places)

    def add_file(self, text: str) -> None:
        """Learns the values in the text of a file, also if that does not parse."""
        if documents := [data for _, data in _parsed(text)]:
            self.add(documents)
        else:
            # An error quotes a password that begins like an alias or a tag without its first character.
            self.add_values(credential.value.lstrip("*&!") for credential in credentials_in(text))

    def _learn(self, places: SecretPlaces) -> None:
        self._is_found |= places.has_masked
        self._search.add(places.values, places.names)
        note_values(places.values, places.names)

    def values_in(self, find: Callable[[bytes], int]) -> set[str]:
        return self._search.values_in(find)

    # ── masking ──────────────────────────────────────────────────────────────────────────────────────────────

    def in_text(self, text: str) -> str:
        """Masks the values that were learnt."""
        if not self._is_found:
            return text
        return self._search.masked(without_compared_values(text))

    def in_data(self, data: Any) -> Any:
        """Returns plain data without the values that were learnt, and without those that it has itself.

        It learns nothing, so a stream of messages neither fills the memory nor spoils later ones by a false find."""
        places = SecretPlaces(self._placeholder, self.in_text)
        masked = places.masked(data)
        # A value that was found in one place may stand in another under an ordinary name.
        own = [value for value in places.values - self._search.values if not self._search.is_part_of_name(value)]
        return _with_texts(masked, SecretSearch(own, places.names).masked) if own else masked

    def in_body(self, body: Any, *, in_config_maps: bool = False) -> Any:
        """Masks the body of a component's message. In a running cluster, users follow their writes to ConfigMaps."""
        return without_manifests_values(self.in_data(body), in_config_maps=in_config_maps)

    def in_own_body(self, body: Any) -> Any:
        """Masks the body of a message of the user's hosts. A number such as a fencing `token` stays readable."""
        return self._with_public_numbers(self.in_data(body), body, "")

    def _with_public_numbers(self, masked: Any, data: Any, name: str) -> Any:
        if isinstance(masked, dict) and isinstance(data, dict):
            pairs = zip(masked.items(), data.values(), strict=False) if len(masked) == len(data) else ()
            restored = {key: self._with_public_numbers(inner, plain, key) for (key, inner), plain in pairs}
            return {self.in_text(key): inner for key, inner in (restored or masked).items()}
        if isinstance(masked, list) and isinstance(data, list):
            return [self._with_public_numbers(*pair, name) for pair in zip(masked, data, strict=True)]
        if type(data) is not int:
            return masked
        return MASK if _PASSWORD_FACT.search(name) or self.in_text(str(data)) != str(data) else data

    def in_message_about_secret(self, body: Any) -> Any:
        return SecretPlaces(self._placeholder).in_message_about_secret(body)

    def in_value[Value](self, value: Value) -> Value:
        """Returns a result, such as a verdict or an answer, with the learnt values masked in all its texts."""
        masked: Value = self._in_value(value) if self._is_found else value
        return masked

    def _in_value(self, value: Any, field: str = "") -> Any:
        if isinstance(value, str):
            return value if field in _VOCABULARY else self.in_text(value)
        if isinstance(value, Mapping):  # its keys may be the user's, so they exempt nothing
            return {self._in_value(key): self._in_value(inner) for key, inner in value.items()}
        if is_dataclass(value) and not isinstance(value, type):
            names = [each.name for each in fields(value) if each.init]
            return replace(value, **{name: self._in_value(getattr(value, name), name) for name in names})
        if isinstance(value, tuple) and hasattr(value, "_fields"):
            return type(value)(*map(self._in_value, value, value._fields, strict=False))
        if isinstance(value, list | tuple):
            return type(value)(self._in_value(item, field) for item in value)
        return value

    def in_record(self, record: Record) -> Record:
        """Returns a record of the journal without the learnt values. The words that its readers compare stay."""
        if record[4] == STATE:
            return (*record[:5], with_values(record[5], self._in_fact))
        if len(record) != 6 or not isinstance(record[5], Mapping) or not (self._is_found or _own_facts(record)):
            return record
        data = self._in_note(record[5])
        if stated := _own_facts(record):
            facts = {name: self._in_fact(name, value) for name, value in stated.items()}
            data["facts"] = {**data["facts"], own_words.FACTS: facts}
        return (*record[:5], data)

    def _in_fact(self, name: Any, value: Any) -> Any:
        """Masks what a host has stated or shown under a name. It need not have been learnt."""
        if isinstance(value, dict):
            return {self._in_fact(None, key): self._in_fact(key, inner) for key, inner in value.items()}
        if isinstance(value, list):
            return [self._in_fact(name, item) for item in value]
        if isinstance(value, bytes):
            return self.in_text(value.decode(errors="surrogateescape")).encode(errors="surrogateescape")
        if self.is_secret_fact(name, value) or (type(value) is int and self.in_text(str(value)) == MASK):
            return MASK
        if isinstance(value, str) and len(value) >= MIN_LENGTH:
            value = with_masks(value, (credential.span for credential in unnamed_credentials_in(value)))
        return self._in_value(value)

    def _in_note(self, data: Any, field: str = "") -> Any:
        if isinstance(data, Mapping):
            return {key: self._in_note(value, key) for key, value in data.items()}
        if isinstance(data, list):
            return [self._in_note(item, field) for item in data]
        if not isinstance(data, str):
            return data
        is_users = field in _QUOTING or " " in data or data.startswith(own_words.PREFIX)
        return self.in_text(data) if is_users else data

    def in_run(self, run: Run) -> Run:
        """Returns the run with its free texts masked. Its `scenario` and the specs of its objects stay as they are."""
        if run.meta.added:
            self.add_names(run.meta.machines)
            self.add_decisions(JOURNAL_SPOOLING.select(run.records, (DECISION, STATE)))
        run = _without_manifests_values(run)
        if not self._is_found:
            return run
        meta = run.meta
        texts: dict[str, Any] = {name: self.in_text(getattr(meta, name)) for name in _PROSE_OF_META}
        return replace(
            self._in_observed(run),
            meta=replace(meta, has_secrets=True, **texts),
            masked_scenario=self._in_scenario(run.masked_scenario or run.scenario),
            operations=tuple(map(self._in_operation, run.operations)),
            strikes=tuple(map(self._in_fault, run.strikes)),
            moments=tuple(map(self._in_moment, run.moments)),
            members={name: self._in_observed(member) for name, member in run.members.items()},
            secrets=self,
        )

    def _in_scenario(self, text: str) -> str:
        documents = documents_in(text)
        masked = self.in_data(documents)
        if masked == documents:
            return self.in_text(text)
        # The text is written anew, because quotes, folded lines and comments may all hide a value from a search.
        return _dumped(masked)

    def _in_operation(self, operation: Operation) -> Operation:
        if operation.kind == "read" and isinstance(operation.value, str):  # it is a request, which no check compares
            operation = replace(operation, value=self.in_text(operation.value))
        return replace(operation, error=self.in_text(operation.error)) if operation.error else operation

    def _in_fault(self, fault: InjectedFault) -> InjectedFault:
        text = self.in_text
        # The action `http` has headers, queries and bodies among its arguments.
        args = self.in_data(fault.args) | {name: fault.args[name] for name in _COMPARED_ARGS if name in fault.args}
        return replace(fault, args=args, name=text(fault.name), error=text(fault.error), effect=text(fault.effect))

    def _in_moment(self, moment: TimelineEvent) -> TimelineEvent:
        asked = moment.condition
        if asked is not None and self.in_text(asked.text) != asked.text:
            value = MASK if isinstance(asked.value, str) else asked.value
            asked = replace(asked, text=self.in_text(asked.text), where=self.in_text(asked.where), value=value)
        return replace(moment, text=self.in_text(moment.text), condition=asked)

    def _in_observed[Observed: (Run, MemberRecord)](self, seen: Observed) -> Observed:
        events = EVENT_SPOOLING.derive(seen.events, map(self._in_event, seen.events))
        logs = tuple(map(self._in_log, seen.logs))
        return replace(seen, events=events, logs=logs, finals=self._in_fields(seen.finals, _PROSE))

    def _in_event(self, event: ObjectEvent) -> ObjectEvent:
        """Masks the messages of an Event or a status, which quote what containers and probes have written."""
        part = "message" if event.kind == "Event" else "status"
        if part not in event.object:
            return event
        masked = self._in_fields({part: event.object[part]}, ("message",))
        return replace(event, object={**event.object, **masked})

    def _in_log(self, log: ContainerLog) -> ContainerLog:
        return replace(log, lines=tuple((time, self.in_text(line)) for time, line in log.lines))

    def _in_fields(self, data: Any, names: Container[str]) -> Any:
        """Masks the texts below fields with these names. Any other text may be a word that a check compares."""
        if isinstance(data, list):
            return [self._in_fields(item, names) for item in data]
        if not isinstance(data, Mapping):
            return data
        masked = {}
        for key, value in data.items():
            masked[key] = _with_texts(value, self.in_text) if key in names else self._in_fields(value, names)
        return masked

    # ── the lines of a user's file ───────────────────────────────────────────────────────────────────────────

    def is_ingredient(self, value: str) -> bool:
        """Returns whether a secret value is this one or contains it, as when a chart builds an address from parts."""
        if len(value) < _MIN_WHOLE_LENGTH or not is_literal(value) or self._search.is_part_of_name(value):
            return False
        if len(value) < MIN_LENGTH:
            return value in self._search.values
        return any(value in secret for secret in self._search.values)

    def lines_in(self, text: str, *, is_source: bool = False) -> set[int]:
        """Returns the numbers, from 0, of the lines of a file that show a value. If the file `is_source` of the
        objects, its comments and the ingredients of values count too."""
        lines = text.split("\n")
        found = {number for number, line in enumerate(lines) if self.in_text(line) != line}
        starts, secret_starts = {len(lines)}, set()
        for document, data in _parsed(text):
            for scalar in _scalars(document, data, self.in_data(data)):
                starts.add(scalar.line)
                if scalar.is_masked or (is_source and self.is_ingredient(scalar.value)):
                    secret_starts.add(scalar.line)
        # A value may be folded, so it reaches as far as the next key or value.
        for start, end in pairwise(sorted(starts)):
            if start in secret_starts:
                found.update(number for number in range(start, end) if lines[number].rstrip() not in ("", "---"))
        if is_source:
            found.update(number for number, line in enumerate(lines) if any(credentials_in(line.partition("#")[2])))
        return found


def mode_for(scenario: str) -> int:
    """Returns the mode with which to create a file that has the text of this scenario."""
    return PRIVATE if Secrets.of_text(scenario) else ORDINARY


def _plain(value: Any, records: list[Any]) -> Any:
    """Returns plain data, and moves each dataclass in it to `records`. The keys above one name a host or a member,
    and must not make its fields look like passwords."""
    if isinstance(value, AddedHosts):
        return value.to_data()
    if is_dataclass(value):
        records.append(value)
        return None
    if isinstance(value, Mapping):
        return {key: _plain(inner, records) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(item, records) for item in value]
    return value


def _own_facts(record: Record) -> Mapping[str, Any]:
    """Returns the facts that a user's host has stated in this record, if it is such a decision."""
    if record[4] != DECISION or not record[5]["rule"].startswith(own_words.PREFIX):
        return {}
    facts: Mapping[str, Any] = record[5]["facts"][own_words.FACTS]
    return facts


def _stated(record: Record) -> Iterable[tuple[str, Any]]:
    values: Mapping[str, Any] = record[5].get("set", {}) if record[4] == STATE else _own_facts(record)
    return values.items()


def without_manifests_values(data: Any, *, in_config_maps: bool = True) -> Any:
    """Masks the variables, arguments and settings of the objects in plain data, whatever they are called."""
    return without_literals(data, lambda _: MASK, in_config_maps=in_config_maps)


def _without_manifests_values(run: Run) -> Run:
    strikes = tuple(replace(fault, args=without_manifests_values(fault.args)) for fault in run.strikes)
    if strikes != tuple(run.strikes):
        run = replace(run, strikes=strikes)
    text = _for_reports(run.masked_scenario or run.scenario)
    return replace(run, masked_scenario=text) if text else run


@lru_cache(maxsize=4)  # the seeds of one scenario have the same text
def _for_reports(scenario: str) -> str:
    """Returns the text of a scenario without the values of its manifests, or "" if it has none."""
    documents = documents_in(scenario) if may_have_literals(scenario) else []
    masked = without_manifests_values(documents)
    return "" if masked == documents else _dumped(masked)


def _dumped(documents: list[Any]) -> str:
    import yaml  # `why` on a cluster does without it, here and below

    from cluster.base.documents.dumper import Dumper

    return str(yaml.dump_all(documents, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=110))


def _with_texts(data: Any, change: Callable[[str], str]) -> Any:
    if isinstance(data, Mapping):
        return {key: _with_texts(value, change) for key, value in data.items()}
    if isinstance(data, list):
        return [_with_texts(item, change) for item in data]
    return change(data) if isinstance(data, str) else data


def _parsed(text: str) -> list[tuple[yaml.Node, Any]]:
    """Returns each document of a user's file as a node and as data, or nothing if the text is not YAML."""
    from cluster.base.documents import reader

    try:
        return [(node, reader.value_of(node, "")) for node in reader.parse(text, "").documents]
    except UsageError:
        return []


def _scalars(node: yaml.Node, data: Any, masked: Any) -> Iterator[_Scalar]:
    """Yields the keys and values below a node, of which `data` and `masked` are the plain and the masked data."""
    import yaml

    if isinstance(node, yaml.MappingNode) and isinstance(masked, dict):
        for key, value in node.value:
            yield _Scalar(key.start_mark.line)
            yield from _scalars(value, data[key.value], masked[key.value])
    elif isinstance(node, yaml.SequenceNode) and isinstance(masked, list):
        for item in zip(node.value, data, masked, strict=True):
            yield from _scalars(*item)
    else:
        yield _Scalar(node.start_mark.line, str(data), data != masked)
