"""Reads what a registry says when it refuses a request: its challenges, how long to wait, and its reason."""

import json
import re
from collections.abc import Iterable
from email.utils import mktime_tz, parsedate_tz

LONGEST_REASON = 300
_WORD_OR_PARAMETER = re.compile(r'([^\s,="]+)(\s*=\s*(?:"((?:[^"\\]|\\.)*)"?|([^\s,]*)))?')


def challenges(headers: Iterable[str]) -> dict[str, dict[str, str]]:
    """Returns the parameters of the first challenge of each scheme in WWW-Authenticate, with all names in lower case.
    One header may hold several challenges (RFC 9110, 11.6.1)."""
    found: dict[str, dict[str, str]] = {}
    for header in headers:
        parameters: dict[str, str] = {}
        for name, has_value, quoted, plain in _WORD_OR_PARAMETER.findall(header):
            if has_value:
                parameters[name.lower()] = plain or re.sub(r"\\(.)", r"\1", quoted)
            else:
                parameters = {}
                found.setdefault(name.lower(), parameters)
    return found


def retry_after(header: str, now: float) -> float:
    """Returns the seconds that Retry-After asks for, as a number or as a date, or 0 if it cannot be read."""
    if re.fullmatch(r"[0-9]{1,12}(\.[0-9]+)?", header.strip()):
        return float(header)
    try:
        date = parsedate_tz(header)
        return max(mktime_tz(date) - now, 0.0) if date else 0.0
    except ValueError, OverflowError:
        return 0.0


def reason(body: bytes) -> str:
    """Returns the messages of an error in the form of the distribution protocol, of OAuth or of Docker's token server,
    or a plain text. A web page has none."""
    try:
        error = json.loads(body)
    except ValueError, RecursionError:
        return "" if body.lstrip().startswith(b"<") else one_line(body.decode(errors="replace"))
    listed = error.get("errors") if isinstance(error, dict) else None
    entries = (each for each in (listed if isinstance(listed, list) else [error]) if isinstance(each, dict))
    fields = ("message", "details", "error_description", "error", "code")
    return one_line("; ".join(next((str(each[name]) for name in fields if each.get(name)), "") for each in entries))


def one_line(text: str) -> str:
    """Makes another program's words fit for a terminal and an Event."""
    return " ".join("".join(each if each.isprintable() else " " for each in text).split())[:LONGEST_REASON]
