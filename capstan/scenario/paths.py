"""Finds and sets a field of a scenario file by a path such as `cluster.workers` or `timeline.cut.for`.

It works on YAML nodes, so every other value stays as it was written.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import yaml

from capstan.scenario.actions import ACTIONS
from capstan.scenario.sections import CHECK, WORKLOAD
from capstan.scenario.timeline import NESTS
from capstan.scenario.yaml_source import YamlPart, null_part, of_data, suggest
from cluster.base.documents.composer import STR, TAG
from cluster.base.errors import UsageError

Keys = tuple[str | int, ...]
"""The keys of mappings and the indexes of lists that lead to a field."""
_WORD = re.compile(r"\[([^\[\]]+)\]|([^.\[\]]+)")
_PATH = re.compile(r"[^.\[\]]+(\.[^.\[\]]+|\[[^\[\]]+\])*")
_MAX_WORDS = 30
_WORKLOADS = ("workload", "workloads")
_ENTRIES = ("timeline", "warmUp", "checks")
"""An item of these lists has one key that names its action or check, with fields inside that key or beside it."""


class _Short(str):
    """The name of a field that the file has in its short form, as `by` in `delay: 5ms`. It is no key of the file."""


class _Item(NamedTuple):
    """An item of a list, with the words that choose it: its own `names`, or else its `kind`."""

    keys: Keys
    part: YamlPart
    names: tuple[str, ...]
    kind: str


def words_of(path: str) -> tuple[str, ...]:
    """Splits a path at its dots and brackets. Raises UsageError if it is no path."""
    words = tuple(found[1] or found[2] for found in _WORD.finditer(path))
    if not _PATH.fullmatch(path) or len(words) > _MAX_WORDS:
        raise UsageError(f"{path!r} is no path", remedy="such as cluster.workers or timeline.NAME.for")
    return words


def long_form(root: YamlPart) -> YamlPart:
    """Returns the file with lists and mappings in place of the single words that may stand for them."""
    for name, part in root.fields().items():
        if name == "nemesis" and part.text:
            root = with_value(root, (name,), _mapping({}))
        elif name in (*_WORKLOADS, *_ENTRIES):
            items = [_long_item(item, name) for item in (part.items() if part.is_list else [part])]
            root = with_value(root, (name,), yaml.SequenceNode(f"{TAG}seq", items, part.node.start_mark))
    added, absent = stated_part(root, ("cluster", "add"))
    for kind, hosts in ({} if absent else added.fields()).items():
        if hosts.text:
            root = with_value(root, ("cluster", "add", kind), _mapping({"run": hosts.node}))
    return root


def _long_item(item: YamlPart, section: str) -> yaml.Node:
    nest = _kind_of(item, section)
    if nest in NESTS and nest in item.fields() and item.fields()[nest].is_list:
        inner = item.fields()[nest]
        entries = [_long_item(entry, section) for entry in inner.items()]
        return _replaced(item.node, (nest,), yaml.SequenceNode(f"{TAG}seq", entries, inner.node.start_mark))
    if not item.text:
        return item.node
    return _mapping({"type": item.node} if section in _WORKLOADS else {item.text: null_part(item).node})


def locate(root: YamlPart, words: Sequence[str]) -> Keys:
    """Returns the keys that a path means in the `long_form` of a file. The last ones need not exist yet.

    Raises UsageError if a list has no such item, or if the path leads on from a single value."""
    section, *rest = words
    if section in _WORKLOADS:
        section = next((name for name in (section, *_WORKLOADS) if name in root.fields()), section)
        is_only = section in root.fields() and len(root.fields()[section].items()) == 1
        if is_only and rest and (rest[0] in WORKLOAD or (len(rest) == 1 and not rest[0].isdecimal())):
            rest = ["0", *rest]
    return _below(root, [section, *rest], section)


def _below(part: YamlPart, words: Sequence[str], section: str) -> Keys:
    if not words or part.is_null:
        return tuple(words)
    if part.is_list:
        return _in_list(part, words, section)
    if not part.is_mapping:
        remedy = "end the path there, or write it as a mapping in the file"
        raise UsageError(f"{part.path} is a single value, and has no field {words[0]!r}", remedy=remedy)
    fields = part.fields()
    for count in range(len(words), 0, -1):  # a key may have dots itself, as `memory.available` does
        if (key := ".".join(words[:count])) in fields:
            return key, *_below(fields[key], words[count:], section)
    return tuple(words)


def _in_list(part: YamlPart, words: Sequence[str], section: str) -> Keys:
    word, *rest = words
    item = _choose(part, word, section)
    fields = item.part.fields()
    if section in _ENTRIES and item.kind in fields:
        if section != "checks" and (keys := _in_short_form(item, rest, section)):
            return *item.keys, *keys
        means_action = not rest and word == item.kind
        is_inside = bool(rest) and rest[0] not in fields and rest[0] in fields[item.kind].fields()
        if means_action or is_inside:
            rest = [item.kind, *rest]
    return *item.keys, *_below(item.part, rest, section)


def _in_short_form(entry: _Item, words: Sequence[str], section: str) -> Keys:
    """Returns the keys of a field in an entry such as `delay: 5ms`, or none if the usual rules find it."""
    fields, specs = entry.part.fields(), ACTIONS[entry.kind].fields
    inner = fields[entry.kind]
    short = next((name for name, spec in specs.items() if spec.short), "")
    names_action = len(words) > 1 and words[0] == entry.kind
    if names_action:
        words = words[1:]
    if not short or not words or words[0] not in specs:
        return ()
    is_object = specs[short].type == "object" and "apiVersion" in inner.fields()
    if inner.is_mapping and not is_object:
        return ()
    if words[0] != short:
        return _below(entry.part, words, section) if names_action and words[0] not in inner.fields() else ()
    if short in fields and (inner.is_null or not names_action):
        return _below(entry.part, words, section)
    return entry.kind, _Short(short), *_below(inner, words[1:], section)


def covers(outer: Keys, inner: Keys) -> bool:
    """Returns whether setting the field `outer` replaces the field `inner`, which is the same or lies within it."""
    outer, inner = (tuple(key for key in keys if not isinstance(key, _Short)) for keys in (outer, inner))
    return inner[: len(outer)] == outer


def _choose(part: YamlPart, word: str, section: str) -> _Item:
    items = list(_items(part, section))
    by_index = [item for item in items if len(item.keys) == 1 and str(item.keys[0]) == word]
    by_name = [item for item in items if word in item.names]
    by_kind = [item for item in items if word == item.kind]
    found = by_index or by_name or by_kind
    if len(found) > 1:
        ways = ", ".join(_unique_word(item, items) for item in found)
        raise UsageError(f"{part.path} has {len(found)} items that {word!r} could mean", remedy=f"one of {ways}")
    if not found:
        known = dict.fromkeys(name for item in items for name in (*item.names, item.kind) if name)
        indexes = [str(index) for index in range(len(part.items()))]
        remedy = suggest(word, [*known, *indexes]) if items else "the list is empty"
        raise UsageError(f"{part.path} has no item {word!r}", remedy=remedy)
    return found[0]


def _unique_word(item: _Item, items: Sequence[_Item]) -> str:
    unique = (name for name in item.names if sum(name in other.names for other in items) == 1)
    return next(unique, ".".join(map(str, item.keys)))


def _items(part: YamlPart, section: str, before: Keys = ()) -> Iterator[_Item]:
    """Yields the items of a list, and the entries inside each `parallel` and `sequence`."""
    for index, item in enumerate(part.items()):
        fields, keys = item.fields(), (*before, index)
        kind = _kind_of(item, section)
        # The `name` of a heal is that of another entry.
        holders = () if kind == "heal" else (item, fields.get("metadata"), fields.get(kind))
        names = [_text_of(holder, "name") for holder in holders if holder is not None]
        if "metadata" in fields:
            names.append(f"{kind}/{_text_of(fields['metadata'], 'name')}")
        yield _Item(keys, item, tuple(filter(None, names)), kind)
        if kind in NESTS and kind in fields:
            yield from _items(fields[kind], section, (*keys, kind))


def _kind_of(item: YamlPart, section: str) -> str:
    if section == "checks":
        return next((key for key in item.fields() if key not in CHECK), "")
    actions = [key for key in item.fields() if key in ACTIONS and section in _ENTRIES]
    # A field of one action may have the name of another.
    owners = [key for key in actions if all(other == key or other in ACTIONS[key].fields for other in actions)]
    return next(iter(owners or actions), _text_of(item, "type") or _text_of(item, "kind"))


def _text_of(part: YamlPart, key: str) -> str:
    field = part.fields().get(key)
    return (field.text or "") if field else ""


def stated_part(root: YamlPart, keys: Keys) -> tuple[YamlPart, Keys]:
    """Returns the last part on the way to a field that the file has, and the keys that are left from there."""
    for depth, key in enumerate(keys):
        if isinstance(key, _Short):
            continue
        inner = root.items()[key] if isinstance(key, int) else root.fields().get(key)
        if inner is None:
            return root, keys[depth:]
        root = inner
    return root, ()


def with_value(root: YamlPart, keys: Keys, value: yaml.Node | str) -> YamlPart:
    """Returns a copy of the file in which the field has this value."""
    node = of_data(value, root.file).node if isinstance(value, str) else value
    return YamlPart(_replaced(root.node, keys, node), root.file, root.line)


def _replaced(node: yaml.Node | None, keys: Keys, value: yaml.Node) -> yaml.Node:
    """Copies the nodes on the way, because an alias elsewhere in the file may share them."""
    if not keys:
        return value
    key, rest = keys[0], keys[1:]
    if isinstance(key, _Short):
        # As the action's whole value, a mapping would be read as its fields.
        is_mapping = not rest and isinstance(value, yaml.MappingNode)
        return _mapping({str(key): value}) if is_mapping else _replaced(node, rest, value)
    if isinstance(key, int):
        assert isinstance(node, yaml.SequenceNode)
        items = list(node.value)
        items[key] = _replaced(items[key], rest, value)
        return yaml.SequenceNode(node.tag, items, node.start_mark)
    fields = {name.value: item for name, item in node.value} if isinstance(node, yaml.MappingNode) else {}
    return _mapping({**fields, key: _replaced(fields.get(key), rest, value)})


def _mapping(fields: dict[str, yaml.Node]) -> yaml.Node:
    mark = of_data(None, "").node.start_mark
    pairs = [(yaml.ScalarNode(STR, name, mark), item) for name, item in fields.items()]
    return yaml.MappingNode(f"{TAG}map", pairs, mark)
