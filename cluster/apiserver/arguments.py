"""The arguments of a request: typed fields of a map, or BadRequest that names the wrong one."""

from collections.abc import Mapping
from typing import Any

from cluster.api.kinds import Kind
from cluster.apiserver.errors import bad_request


class Arguments:
    def __init__(self, body: Any) -> None:
        if type(body) is not dict:
            raise bad_request("the body of a request is a map")
        self._body: Mapping[str, Any] = body

    @property
    def body(self) -> Mapping[str, Any]:
        return self._body

    def text(self, field: str) -> str:
        """ "" if it is not given."""
        value = self._body.get(field, "")
        return value if type(value) is str else str(self._typed(field, str, "a string") or "")

    def number(self, field: str) -> int | None:
        """None if it is not given."""
        value = self._typed(field, int, "a whole number")
        return None if value is None else int(value)

    def flag(self, field: str) -> bool:
        value = self._body.get(field, False)
        return value if type(value) is bool else bool(self._typed(field, bool, "true or false"))

    def texts(self, field: str) -> list[str]:
        """[] if it is not given."""
        found = self._typed(field, list, "a list of strings") or []
        if found and any(type(word) is not str for word in found):
            raise bad_request(f"{field} is a list of strings")
        return list(found)

    def any(self, field: str) -> Any:
        return self._body.get(field)

    def revision(self, field: str = "resourceVersion") -> int | None:
        """None for "", which means the newest."""
        text = self.text(field)
        if not text:
            return None
        # isdecimal alone takes other scripts' digits, and a number too long for a revision is none.
        if not (text.isascii() and text.isdecimal() and len(text) < 19):
            raise bad_request(f'Invalid value: "{text}": {field} is not a resource version')
        return int(text)

    def name(self) -> str:
        name = self.text("name")
        if not name:
            raise bad_request("name is required")
        if "/" in name:
            raise bad_request(f'name may not contain "/": {name[:64]!r}')
        return name

    def namespace(self, kind: Kind) -> str:
        """The namespace of the object; "" for kinds without namespaces."""
        namespace = self.text("namespace")
        if "/" in namespace:
            raise bad_request(f'namespace may not contain "/": {namespace[:64]!r}')
        return (namespace or "default") if kind.namespaced else ""

    def key(self, kind: Kind) -> str:
        """ "namespace/name" or "name" of the object."""
        namespace, name = self.namespace(kind), self.name()
        return f"{namespace}/{name}" if namespace else name

    def _typed(self, field: str, right: type, what: str) -> Any:
        value = self._body.get(field)
        if value is not None and type(value) is not right:
            raise bad_request(f"{field} is {what}")
        return value
