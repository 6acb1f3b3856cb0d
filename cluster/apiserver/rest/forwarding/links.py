"""Rewrites the redirects and the links of a proxied server, so that a browser that follows them stays on the proxy."""

import re
import zlib
from dataclasses import dataclass
from functools import partial

MAX_PAGE_BYTES = 2 << 20
"""A longer page is passed on as it is."""
_TAGS_BY_ATTRIBUTE = {
    "action": "form",
    "background": "body",
    "cite": "blockquote del ins q",
    "classid": "object",
    "codebase": "applet object",
    "data": "object",
    "formaction": "button input",
    "href": "a area base link",
    "icon": "command",
    "longdesc": "frame iframe img",
    "manifest": "html",
    "poster": "video",
    "profile": "head",
    "src": "audio embed frame iframe img input script source video",
    "usemap": "img input object",
}
_LINKS = {(tag, attribute) for attribute, tags in _TAGS_BY_ATTRIBUTE.items() for tag in tags.split()}
_END_OF_TEXT = {tag: re.compile(f"</{tag}", re.I) for tag in ("script", "style", "textarea", "title")}
# What has begun to match does match, even if it is never closed. So no text is scanned twice.
_TAG = re.compile(r"""<!--.*?(?:-->|\Z)|<([a-z][^\s/>]*+)((?:=\s*+"[^"]*+"?|=\s*+'[^']*+'?|[^>])*+)""", re.I | re.S)
_ATTRIBUTE = re.compile(r"""([^\s=/]++)(?:(\s*+=\s*+)("[^"]*+"?|'[^']*+'?|\S*+))?""")
_URL = re.compile(r"((?:https?:)?//([^/?#]*+))?+(/.*)", re.I | re.S)
_WINDOW_BITS = {"gzip": 31, "deflate": 15}


@dataclass(frozen=True, slots=True)
class LinkRewriter:
    """`prefix` is the path up to /proxy. The client has asked `host`, and the server is at `backend`."""

    prefix: str
    host: str
    backend: str

    def url(self, url: str) -> str:
        """Returns a relative URL, and one of another site, as it is."""
        found = _URL.fullmatch(url)
        if found is None or found[2] not in (None, self.host, self.backend, self.backend.removesuffix(":80")):
            return url
        origin = found[1] if found[2] == self.host else ""
        return origin + (found[3] if found[3].startswith(self.prefix) else self.prefix + found[3])

    def page(self, body: bytes, encoding: str) -> bytes:
        """Returns a page in the Content-Encoding that it has. One that cannot be decoded stays as it is."""
        if not encoding:
            return self._html(body.decode("latin-1")).encode("latin-1", errors="xmlcharrefreplace")
        if (bits := _WINDOW_BITS.get(encoding)) is None:
            return body
        decoder = zlib.decompressobj(bits)
        try:
            plain = decoder.decompress(body, MAX_PAGE_BYTES)
        except zlib.error:
            return body
        return zlib.compress(self.page(plain, ""), 1, bits) if decoder.eof and not decoder.unused_data else body

    def _html(self, text: str) -> str:
        parts, copied, at = [], 0, 0
        while tag := _TAG.search(text, at):
            name, at = (tag[1] or "").lower(), tag.end()
            if tag[2]:
                parts += [text[copied : tag.start(2)], _ATTRIBUTE.sub(partial(self._attribute, name), tag[2])]
                copied = at
            if name in _END_OF_TEXT:
                at = end.start() if (end := _END_OF_TEXT[name].search(text, at)) else len(text)
        return "".join([*parts, text[copied:]])

    def _attribute(self, tag: str, found: re.Match[str]) -> str:
        name, equals, value = found.groups()
        if not value or (tag, name.lower()) not in _LINKS:
            return found[0]
        quote = value[0] if value[0] in "\"'" else ""
        return f"{name}{equals}{quote}{self.url(value[len(quote) :])}"
