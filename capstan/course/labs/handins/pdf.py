"""Sets plain text as a PDF, in a font that every viewer has."""

import re
import textwrap
import unicodedata

_COLUMNS, _LINES = 105, 75
"""So much of 8-point Courier fits on a page of A4."""
_FONT = b"<< /Type /Font /Subtype /Type1 /BaseFont /Courier /Encoding /WinAnsiEncoding >>"
_PAGE = (
    b"<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Resources << /Font << /F 3 0 R >> >> /Contents %d 0 R >>"
)


def text_pdf(text: str) -> bytes:
    lines: list[str] = []
    for line in text.splitlines():
        lines += textwrap.wrap(line, _COLUMNS, subsequent_indent=" " * 8, break_on_hyphens=False) or [""]
    # Objects refer to each other by their places, from 1. The second is the list of pages, which is known last.
    objects, pages = [b"<< /Type /Catalog /Pages 2 0 R >>", b"", _FONT], []
    for first in range(0, len(lines), _LINES):
        objects.append(_page_contents(lines[first : first + _LINES]))
        objects.append(_PAGE % len(objects))
        pages.append(b"%d 0 R" % len(objects))
    objects[1] = b"<< /Type /Pages /Kids [%b] /Count %d >>" % (b" ".join(pages), len(pages))
    return _document(objects)


def _page_contents(lines: list[str]) -> bytes:
    stream = b"BT /F 8 Tf 10 TL 45 795 Td\n"
    for line in lines:
        escaped = re.sub(r"[\\()]", r"\\\g<0>", "".join(map(_in_font, line)))
        stream += b"(%b) Tj T*\n" % escaped.encode("cp1252", "replace")
    stream += b"ET"
    return b"<< /Length %d >>\nstream\n%b\nendstream" % (len(stream), stream)


def _in_font(letter: str) -> str:
    """Returns the letter, without its accent if the font lacks it."""
    return letter if letter.encode("cp1252", "ignore") else unicodedata.normalize("NFD", letter)[0]


def _document(objects: list[bytes]) -> bytes:
    size = len(objects) + 1
    body, index = b"%PDF-1.4\n", b"xref\n0 %d\n0000000000 65535 f \n" % size
    for number, content in enumerate(objects, 1):
        index += b"%010d 00000 n \n" % len(body)
        body += b"%d 0 obj\n%b\nendobj\n" % (number, content)
    return body + index + b"trailer\n<< /Size %d /Root 1 0 R >>\nstartxref\n%d\n%%%%EOF\n" % (size, len(body))
