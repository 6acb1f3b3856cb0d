"""JSON as the events of a YAML parser, which know their lines.

A YAML parser cannot stand in: it refuses surrogate pairs, long keys and one value after the other.
"""

import json
import re
from collections.abc import Iterator

import yaml

_SPACE = re.compile(r"[ \t\r\n]*")
_TOKEN = re.compile(r'"(?:[^"\\]++|\\.)*+"|[{}\[\]\n]|[^ \t\r\n,:{}\[\]"]+')


def validate(text: str) -> None:
    """JSONDecodeError unless the text is JSON values, one after the other."""
    decoder, at = json.JSONDecoder(parse_int=str), 0
    while (space := _SPACE.match(text, at)) and space.end() < len(text):
        at = decoder.raw_decode(text, space.end())[1]


def events(text: str) -> Iterator[yaml.Event]:
    """Of a text that `validate` has passed."""
    line = line_start = 0
    for found in _TOKEN.finditer(text):
        token = found[0]
        if token == "\n":
            line, line_start = line + 1, found.end()
            continue
        mark = yaml.Mark("", found.start(), line, found.start() - line_start, None, 0)
        if token == "{":
            yield yaml.MappingStartEvent(None, None, True, mark, mark)
        elif token == "[":
            yield yaml.SequenceStartEvent(None, None, True, mark, mark)
        elif token in "]}":
            yield yaml.CollectionEndEvent(mark, mark)
        elif token[0] == '"':
            yield yaml.ScalarEvent(None, None, (False, True), json.loads(token), mark, mark, '"')
        else:
            tag = "tag:yaml.org,2002:float" if token[-1].isdigit() and not token.lstrip("-").isdigit() else None
            yield yaml.ScalarEvent(None, tag, (True, False), token, mark, mark)
