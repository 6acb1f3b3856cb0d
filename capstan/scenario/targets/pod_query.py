"""Reads the part of a target or condition that runs a command in pods, and splits texts around its quotes.

    query := QUOTED ["in" CONTAINER] "prints" (WORD | QUOTED)

A quoted text stands in double or in single quotes. Inside double quotes, a backslash before a double quote keeps it.
"""

import re
import shlex

from capstan.scenario.model import PodQuery
from cluster.base.errors import UsageError

MAX_LENGTH = 4096
"""The most characters that a command or an expected line may have."""
EXAMPLE = 'where "redis-cli role" prints master'

_QUOTED = r"""(?:"(?:\\"|[^"])*+"|'[^']*+')"""
COMMAND = rf"(?P<command>{_QUOTED})(?: in (?P<container>[a-z0-9][-a-z0-9]*))?"
PRINTS = rf"""prints (?P<line>{_QUOTED}|[^\s"']+)"""
_WHERE = re.compile(rf"{COMMAND} {PRINTS}(?: (?P<rest>.+))?", re.DOTALL)
_INERT = re.compile(r"""'[^']*+'|"[^"$`\\]*+"|[-\w\t /.,:=+@%^]""")
"""The parts of a command to which a shell gives no meaning, apart from splitting words and removing quotes."""
_HIDES_ERRORS = re.compile(r"(?<![\w.])2>(?!&1[\s'\"]*$|=|\s*\d)|&>|\|&")
"""A redirection of standard error, other than `2>&1` at the very end. It could hide that a command was not found."""


def split(text: str, separator: str) -> list[str]:
    """Splits a text wherever the pattern `separator` matches outside of quotes. An open quote lasts to the end."""
    parts, start = [], 0
    for match in re.finditer(f"{_QUOTED}|[\"'].*|({separator})", text, re.DOTALL):
        if match[1] is not None:
            parts.append(text[start : match.start()])
            start = match.end()
    return [*parts, text[start:]]


def tidy(text: str) -> str:
    """Returns the text with single spaces between its words. Quoted parts stay as they are."""
    return " ".join(filter(None, split(text, r"\s+")))


def take(text: str, written: str) -> tuple[str, PodQuery | None, str]:
    """Returns the words before `where`, the query if there is one, and the words after it. Raises UsageError."""
    before, *after = split(text, r" where(?: |$)")
    if not after:
        return text, None, ""
    if len(after) > 1:
        raise UsageError(f"{written!r} says `where` twice of the same pods", remedy="one command that tests both")
    if match := _WHERE.fullmatch(after[0]):
        return before, query_of(match, written), match["rest"] or ""
    if re.match(_QUOTED, after[0]):
        problem = "`prints` and a text must follow the command"
    else:
        problem = "a quote is not closed" if after[0].startswith(("'", '"')) else "the command must stand in quotes"
    raise UsageError(f"{problem} in {written!r}", remedy=f'such as {EXAMPLE}, or where "COMMAND" in CONTAINER prints')


def query_of(match: re.Match[str], written: str) -> PodQuery:
    """Returns the query that a match of COMMAND and PRINTS holds. Raises UsageError if it could never be answered."""
    command, line = _unquoted(match["command"]), _unquoted(match["line"]).strip()
    if max(len(command), len(line)) > MAX_LENGTH:
        raise UsageError(f"a command or line of more than {MAX_LENGTH} characters", remedy="put a script into the pod")
    if not command.strip() or "\0" in command:
        raise UsageError(f"there is no command to run in {written!r}", remedy=f"such as {EXAMPLE}")
    if len(line.splitlines()) != 1:
        raise UsageError(f"`prints` takes one line that is not empty in {written!r}", remedy=f"such as {EXAMPLE}")
    if _HIDES_ERRORS.search(command):
        remedy = "leave the redirection out, since only standard output is compared; `2>&1` may stand at the very end"
        raise UsageError(f"{command!r} redirects standard error, which would hide a misspelt command", remedy=remedy)
    try:
        shlex.split(command)
    except ValueError:
        remedy = 'close it; inside double quotes write \\" or use single quotes'
        raise UsageError(f"a quote is not closed in the command {command!r}", remedy=remedy) from None
    return PodQuery(command, line, match["container"] or "")


def argv(query: PodQuery) -> list[str]:
    """Returns the words to execute. Only a command with shell syntax gets a shell, because some images have none."""
    words = shlex.split(query.command)
    return ["sh", "-c", query.command] if _INERT.sub("", query.command) or "=" in words[0] else words


def describe(query: PodQuery) -> str:
    """Returns the query as a user writes it."""
    line = query.line if re.fullmatch(r"[-\w.:/=]+", query.line) else _quoted(query.line)
    return f"where {_quoted(query.command)}{f' in {query.container}' if query.container else ''} prints {line}"


def _unquoted(text: str) -> str:
    return text[1:-1].replace('\\"', '"') if text[0] == '"' else text[1:-1] if text[0] == "'" else text


def _quoted(text: str) -> str:
    return f"'{text}'" if '"' in text and "'" not in text else '"' + text.replace('"', '\\"') + '"'
