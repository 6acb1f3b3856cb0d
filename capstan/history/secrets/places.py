"""Finds the secret values in plain data, by where they stand and by how they look. These are all the rules:

by place   a Secret's values and annotations, also in a patch, a condition or a `secretGenerator`; a chart's `values`
by name    a field, variable, header, argument or parameter that is named like a password (`credentials`)
by form    the password in an address, a bearer token, a JSON Web Token and a private key

A text that is itself a document, such as the annotation last-applied-configuration, is read as data.
"""

import base64
import json
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Any
from urllib.parse import unquote

from capstan.history.secrets.credentials import credentials_in, is_credential, is_credential_argument
from capstan.history.secrets.search import MASK, MIN_LENGTH, with_masks, within_base64
from cluster.base.errors import UsageError
from cluster.config.added_hosts import MOST_HOSTS

_SECRET = r"secrets?(?:\.[\w.]*)?/"
_NAMES_SECRET = re.compile(_SECRET, re.IGNORECASE)
_COMPARISON = re.compile(
    rf"""(object {_SECRET}\S+ has (?:no )?\{{?\.data[^\s=!<>]* ?[=!]=? ?)("[^"]*"|'[^']*'|[^\s"';,]+(?<!:))""",
    re.IGNORECASE,
)
_HOLDS_SECRET = re.compile(rf"""kind[\\"']*\s*:[\s\\"']*Secret\b|object["']?\s*:\s*["']?{_SECRET}""", re.IGNORECASE)
_HOLDS_DATA = re.compile(r"""[dD]ata[\\"']*\s*:""")
_END_OF_KEY_HEADER = "PRIVATE KEY-----"
_PRIVATE_KEY = re.compile("|".join(map(re.escape, (_END_OF_KEY_HEADER, *within_base64(_END_OF_KEY_HEADER)))))
_WITH_SCHEME = re.compile(r"(Bearer|Basic|Token|ApiKey) +(\S+)", re.IGNORECASE)
_SENSITIVE_KEY = re.compile("pass|secret|token|key|credential", re.IGNORECASE)
_PATCHED_BLINDLY = re.compile(r"/(data|stringData|binaryData|annotations|env|args|command|httpHeaders)(/|$)")
"""A JSON patch of these lacks the kind or the name by which a secret value is known."""
_OPEN_IN_MESSAGES = frozenset(
    "apiVersion kind type name namespace uid resourceVersion creationTimestamp deletionTimestamp "
    "manager operation time fieldsType op path reason fields".split()
)
"""Of a request about a Secret and of its answer, only these texts are shown. An error's message may quote a value."""
_VALUES_IN_MESSAGES = ("data", "stringData", "annotations", "value")


class PublicText(str):
    """A text that is known to unlock nothing, whatever its field is called."""


class SecretPlaces:
    """Makes masked copies of data, and collects the `values` that it has masked and the `names` that it has met.

    `mask_known` masks the values that were found elsewhere. The value `placeholder` is no secret."""

    def __init__(self, placeholder: str = "", mask_known: Callable[[str], str] = str) -> None:
        self._public = (None, "", placeholder)
        self._mask_known = mask_known
        self.has_masked = False
        self.values: set[str] = set()
        self.names: set[str] = set()

    def masked(self, data: Any, path: str = "") -> Any:
        """Returns the masked copy. `path` has the keys that lead to the data."""
        if isinstance(data, PublicText):
            return data
        if isinstance(data, Mapping):
            return self._in_map(data, path)
        if isinstance(data, list | tuple):
            return self._in_list(data, path)
        if is_credential(path, data):
            return self.hide(data)
        return self._in_text(data) if isinstance(data, str) else data

    def hide(self, value: Any, *, is_encoded: bool = False) -> Any:
        """Masks all that is below a place, and collects it. A map keeps its keys."""
        if isinstance(value, Mapping):
            return {key: self.hide(inner, is_encoded=is_encoded) for key, inner in value.items()}
        if value not in self._public:
            self._collect(str(value), is_encoded=is_encoded)
        return self._blank(value)

    def _blank(self, value: Any) -> Any:
        """Masks what may be secret and may be ordinary, and so must not be searched for elsewhere."""
        if isinstance(value, Mapping):
            return {key: self._blank(inner) for key, inner in value.items()}
        if value in self._public:  # in a patch, a null removes the key
            return value
        self.has_masked = True
        return MASK

    def _collect(self, value: str, *, is_encoded: bool = False) -> None:
        """Collects a value, and those parts of it that a program may print by themselves."""
        self.has_masked = True
        if is_encoded:
            with suppress(ValueError):  # it is not base64, or not that of a text
                self._collect(base64.b64decode(value).decode())
        self.values.add(value)
        self.values.update(line.strip() for line in value.splitlines())
        if header := _WITH_SCHEME.fullmatch(value):
            self._collect_token(header[2])
        for credential in credentials_in(value):
            self._collect_token(credential.value)

    def _collect_token(self, token: str) -> None:
        """A token may be encoded for an address, or be the `user:password` of basic authentication in base64."""
        self.values.update((token, unquote(token)))
        with suppress(ValueError):
            self.values.add(base64.b64decode(token, validate=True).decode().partition(":")[2])

    # ── by place and by name ─────────────────────────────────────────────────────────────────────────────────

    def _in_list(self, items: Sequence[Any], path: str) -> list[Any]:
        copy = []
        for before, item in pairwise([None, *items]):
            is_secret = is_credential_argument(before, item)
            copy.append(self.hide(item) if is_secret else self.masked(item, f"{path}[]"))
        return copy

    def _in_map(self, data: Mapping[Any, Any], path: str) -> Any:
        if isinstance(metadata := data.get("metadata"), Mapping):
            self.names.update(str(metadata.get(field)) for field in ("name", "namespace"))
        if isinstance(data.get("image"), str) and "name" in data:
            self.names.update((data["image"], str(data["name"])))
        if "//json-schema.org/" in str(data.get("$schema")):  # it describes fields such as `password`
            return data
        if data.get("kind") == "Secret":
            return self._in_secret(data)
        if "body" in data and ("call" in data or ("targets" in data and "kind" in data)):
            # As in any message, a `key` in the body of the action `call` is that of a store, and unlocks nothing.
            return {key: self.masked(value, "" if key == "body" else f"{path}.{key}") for key, value in data.items()}
        return {key: self._in_field(data, key, path) for key in data}

    def _in_field(self, data: Mapping[Any, Any], key: Any, path: str) -> Any:
        value = data[key]
        match key:
            case "stringData":  # no other kind has this field, and a patch need not name its kind
                return self.hide(value)
            case "items" if data.get("kind") == "SecretList" and isinstance(value, list):
                return [self._in_secret(item) for item in value]
            case "patch" if _NAMES_SECRET.match(str(data.get("object", ""))) and isinstance(value, Mapping):
                return self._in_secret(value)
            case "values" if "chart" in data and "release" in data:
                self.masked(value)  # an address among them may have a password
                return self._in_chart_values(value, is_sensitive=False)
            case "secretGenerator" if isinstance(value, list):
                return [self._in_generator(generator) for generator in value]
            case "add" | "added" if isinstance(value, Mapping) and all(map(_is_added_hosts, value.values())):
                return {kind: self._in_added_hosts(kind, hosts) for kind, hosts in value.items()}
            case "openAPIV3Schema":  # it describes fields such as `password`, and has no values of them
                return value
            case "value":
                # A variable and a header have their name beside the value, and a JSON patch has its path there.
                name = str(data.get("name") or data.get("path") or key).replace("/", ".")
                masked = self.masked(value, f"{path}.{name}")
                is_blind = "op" in data and _PATCHED_BLINDLY.search(str(data.get("path")))
                return self._blank(masked) if is_blind else masked
        return self.masked(value, f"{path}.{key}")

    def _in_added_hosts(self, kind: str, hosts: Any) -> Any:
        """Hosts may well be called `token`, and an argument such as `token_holder` may name one of them."""
        self.names.update(f"{kind}-{number}" for number in range(MOST_HOSTS))
        return self.masked(hosts)

    def _in_secret(self, secret: Any) -> Any:
        if not isinstance(secret, Mapping):
            return self._blank(secret)
        copy = {}
        for key, value in secret.items():
            copy[key] = self.hide(value, is_encoded=True) if key == "data" else self._in_field(secret, key, "")
        metadata = copy.get("metadata")
        if isinstance(metadata, dict) and "annotations" in metadata:  # tools keep copies of the values there
            metadata["annotations"] = self._blank(metadata["annotations"])
        return copy

    def in_message_about_secret(self, value: Any, field: str = "") -> Any:
        """Masks a request about a Secret, or its answer, in which a value may stand anywhere."""
        if field in _VALUES_IN_MESSAGES:
            return self._blank(value)
        if isinstance(value, Mapping):
            return {key: self.in_message_about_secret(inner, key) for key, inner in value.items()}
        if isinstance(value, list):
            return [self.in_message_about_secret(item, field) for item in value]
        if isinstance(value, int) or field in _OPEN_IN_MESSAGES:
            return value
        return self._blank(value)

    def _in_chart_values(self, value: Any, *, is_sensitive: bool) -> Any:
        """Masks every text and number, since only the chart knows which of them it puts into a Secret. Free text is
        searched only for those whose key suggests that, or else `ClusterIP` and the like would vanish from it."""
        if isinstance(value, Mapping):
            return {
                key: self._in_chart_values(inner, is_sensitive=is_sensitive or bool(_SENSITIVE_KEY.search(str(key))))
                for key, inner in value.items()
            }
        if isinstance(value, list):
            return [self._in_chart_values(item, is_sensitive=is_sensitive) for item in value]
        if isinstance(value, bool):
            return value
        return self.hide(value) if is_sensitive else self._blank(value)

    def _in_generator(self, generator: Any) -> Any:
        if not isinstance(generator, Mapping) or not isinstance(generator.get("literals"), list):
            return generator
        values = [str(literal).split("=", 1)[-1] for literal in generator["literals"]]
        return {**generator, "literals": [self.hide(value) for value in values]}

    # ── in a text ────────────────────────────────────────────────────────────────────────────────────────────

    def _in_text(self, text: str) -> str:
        if self._mask_known(text) == MASK:  # it is a copy of a whole value, of which no part may be left
            return MASK
        if documents := _embedded_documents(text):
            masked = [self.masked(document) for document in documents]
            if masked != documents:
                return "\n---\n".join(json.dumps(document, ensure_ascii=False) for document in masked)
            return self._mask_known(text)
        if has_private_key(text):
            return str(self.hide(text))
        for match in _COMPARISON.finditer(text):
            self._collect(match[2].strip("\"'"), is_encoded=True)
        masked_text = self._without_credentials(self._mask_known(without_compared_values(text)))
        if _HOLDS_SECRET.search(text) and _HOLDS_DATA.search(text):  # a script has a manifest, or one is misspelt
            return str(self._blank(text))
        return masked_text

    def _without_credentials(self, text: str) -> str:
        found = [credential for credential in credentials_in(text) if credential.value not in (*self._public, MASK)]
        for credential in found:
            self.has_masked = True
            if len(credential.value) < MIN_LENGTH:
                self.values.add(credential.phrase)
            else:
                self._collect_token(credential.value)
        return with_masks(text, (credential.span for credential in found))


def has_private_key(text: str) -> bool:
    return _PRIVATE_KEY.search(text) is not None


def _is_added_hosts(data: Any) -> bool:
    return ".py" in str(data.get("run") if isinstance(data, Mapping) else data)


def without_compared_values(text: str) -> str:
    """Masks the values with which the conditions in a text compare a Secret's data."""
    return _COMPARISON.sub(rf"\1{MASK}", text)


def documents_in(text: str) -> list[Any]:
    """Returns the data of a text, or nothing if it is not YAML."""
    # These import yaml, which `why` does without.
    from cluster.base.documents import reader
    from cluster.base.documents.composer import Rules

    rules = Rules(as_written=True)
    try:
        return [reader.value_of(node, "", rules) for node in reader.parse(text, "", rules).documents]
    except UsageError:
        return []


def _embedded_documents(text: str) -> list[Any]:
    """Returns the data of a text that is a JSON object, or YAML with a Secret. Any other text has none."""
    if text.startswith("{"):
        with suppress(ValueError, RecursionError):
            return [json.loads(text)]
    if not _HOLDS_SECRET.search(text):
        return []
    documents = documents_in(text)
    return [] if any(isinstance(document, str) for document in documents) else documents
