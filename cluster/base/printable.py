"""Keeps text that comes from users and their programs from acting on a terminal or reordering a page."""

import re

_ACTIVE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters besides tab and line feed, marks that change the direction of text, and halves of characters."""


def printable(text: str) -> str:
    """Returns the text with each control character written as its escape: ESC becomes the four characters \\x1b."""
    return _ACTIVE.sub(lambda found: ascii(found[0])[1:-1], text)
