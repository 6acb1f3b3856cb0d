"""Encrypts and decrypts values for the store, with Kubernetes' EncryptionConfiguration (providers aesgcm and identity).

An encrypted value, as in Kubernetes, is

    k8s:enc:aesgcm:v1:NAME:    then a nonce of 12 bytes, the ciphertext and a tag of 16 bytes

where NAME is that of the encryption key. The value's key in the store is authenticated with it: a value that was copied
to another key cannot be decrypted there.
"""

import base64
import binascii
import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.base.errors import UsageError

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

ENCRYPTED_PREFIX = b"k8s:enc:"
"""Plain values never start like this: they are msgpack maps."""
_PREFIX = b"k8s:enc:aesgcm:v1:"
NONCE_BYTES = 12
KEY_SIZES = (16, 24, 32)
"""Bytes."""
SECRETS = "secrets"
_KIND, _VERSION = "EncryptionConfiguration", "apiserver.config.k8s.io/v1"
_MAX_NAME_LENGTH = 64


class DecryptionError(Exception):
    """`key_name`: the key that the value was encrypted with; "" if unknown. The message has the remedy."""

    def __init__(self, key: str, text: str) -> None:
        super().__init__(text)
        self.key_name = key


@dataclass(frozen=True, slots=True)
class EncryptionConfiguration:
    """`keys`: by name. `write_keys`: resource ("secrets", "widgets.example.com") -> the name of the key that encrypts
    it, "" for none. `source`: the path of the file, for messages."""

    keys: Mapping[str, bytes] = field(default_factory=dict)
    write_keys: Mapping[str, str] = field(default_factory=dict)
    source: str = ""


def key_name_of(key: bytes) -> str:
    """Derived from the key, so that a new key is never mistaken for a lost one."""
    return f"key-{hashlib.sha256(key).hexdigest()[:12]}"


def build_encryption_config(keys: Sequence[tuple[str, bytes]], resources: Sequence[str] = (SECRETS,)) -> dict[str, Any]:
    """An EncryptionConfiguration whose first key encrypts; all keys decrypt."""
    listed = [{"name": name, "secret": base64.b64encode(key).decode()} for name, key in keys]
    providers = [{"aesgcm": {"keys": listed}}, {"identity": {}}]
    entry = {"resources": list(resources), "providers": providers}
    return {"apiVersion": _VERSION, "kind": _KIND, "resources": [entry]}


def read_encryption_config(path: str) -> EncryptionConfiguration:
    """UsageError with the path and the reason."""
    try:
        text = Path(path).read_text()
    except (OSError, UnicodeDecodeError) as error:
        reason = getattr(error, "strerror", None) or error
        remedy = "restore the file; `up` creates a new one, but its key cannot decrypt the existing Secrets"
        raise UsageError(f"the encryption keys cannot be read: {reason}", place=path, remedy=remedy) from None
    import yaml  # slow to import, and simulations have no file

    try:
        document = yaml.safe_load(text)
    except yaml.YAMLError as error:
        raise UsageError(" ".join(str(error).split()), place=path, remedy="the file must be YAML") from None
    return parse_encryption_config(document, path)


def parse_encryption_config(document: Any, place: str = "encryption") -> EncryptionConfiguration:
    """UsageError with the path of the field."""

    def invalid(field: str, problem: str, remedy: str = "") -> UsageError:
        return UsageError(f"{field}: {problem}", place=place, remedy=remedy)

    if type(document) is not dict or (document.get("kind"), document.get("apiVersion")) != (_KIND, _VERSION):
        raise invalid("kind", f"must be {_KIND} in {_VERSION}")
    keys: dict[str, bytes] = {}
    write_keys: dict[str, str] = {}
    for i, entry in enumerate(_list(document.get("resources"), invalid, "resources")):
        at = f"resources[{i}]"
        write_key: str | None = None
        for j, provider in enumerate(_list(_map(entry).get("providers"), invalid, f"{at}.providers")):
            here = f"{at}.providers[{j}]"
            name = next(iter(_map(provider)), "")
            if name not in ("aesgcm", "identity") or len(provider) != 1:
                raise invalid(here, f"provider {name!r} is not supported", "use aesgcm or identity")
            names = []
            if name == "aesgcm":
                here = f"{here}.aesgcm.keys"
                for k, key in enumerate(_list(_map(provider[name]).get("keys"), invalid, here)):
                    names.append(_parse_key(key, keys, partial(invalid, f"{here}[{k}]")))
            write_key = (names or [""])[0] if write_key is None else write_key
        for resource in _list(_map(entry).get("resources"), invalid, f"{at}.resources"):
            if type(resource) is not str or not resource or "*" in resource:
                raise invalid(
                    f"{at}.resources", f"{resource!r} is not a resource", "for example secrets, or jobs.batch"
                )
            write_keys.setdefault(resource, write_key or "")
    return EncryptionConfiguration(keys, write_keys, place)


def _parse_key(entry: Any, keys: dict[str, bytes], invalid: Callable[[str], UsageError]) -> str:
    """Adds the key to `keys`; returns its name."""
    name, secret = _map(entry).get("name"), _map(entry).get("secret")
    if type(name) is not str or not 0 < len(name) <= _MAX_NAME_LENGTH or not name.isascii() or ":" in name:
        raise invalid(f"name: 1 to {_MAX_NAME_LENGTH} ASCII characters without a colon")
    try:
        key = base64.b64decode(secret if type(secret) is str else "", validate=True)
    except binascii.Error, ValueError:
        key = b""
    if len(key) not in KEY_SIZES:
        raise invalid("secret: 16, 24 or 32 random bytes in base64")
    if keys.setdefault(name, key) != key:
        raise invalid(f"two different keys are called {name}")
    return name


def _list(value: Any, invalid: Callable[[str, str], UsageError], field: str) -> list[Any]:
    if type(value) is not list or not value:
        raise invalid(field, "must be a list with at least one entry")
    return value


def _map(value: Any) -> dict[str, Any]:
    return value if type(value) is dict else {}


class EncryptionKeys:
    """`nonce(n)`: n random bytes, never the same twice. `reread`: reads the configuration again; called once for each
    unknown key that a value names."""

    def __init__(
        self,
        keys: EncryptionConfiguration,
        nonce: Callable[[int], bytes],
        reread: Callable[[], EncryptionConfiguration] | None = None,
    ) -> None:
        self._keys = keys
        self._nonce = nonce
        self._read_config = reread
        self._ciphers: dict[str, AESGCM] = {}
        self._missing: dict[str, None] = {}

    @property
    def keys(self) -> EncryptionConfiguration:
        return self._keys

    def reload(self) -> None:
        """Reads the configuration again. On a UsageError the old one stays in use."""
        if self._read_config is not None:
            self._keys = self._read_config()
            self._ciphers.clear()
        self._missing.clear()

    def key_name_for(self, resource: str) -> str:
        """The name of the key that encrypts a resource; "" if it is not encrypted."""
        return self._keys.write_keys.get(resource, "")

    def encrypt(self, resource: str, storage_key: bytes, value: bytes) -> bytes:
        """The value to store at `storage_key`: unchanged if the resource is not encrypted."""
        name = self.key_name_for(resource)
        if not name:
            return value
        nonce = self._nonce(NONCE_BYTES)
        return _PREFIX + name.encode() + b":" + nonce + self._cipher(name).encrypt(nonce, value, storage_key)

    def decrypt(self, storage_key: bytes, value: bytes) -> bytes:
        """The plain value; one that is not encrypted is returned unchanged. DecryptionError."""
        if not value.startswith(ENCRYPTED_PREFIX):
            return value
        name = encryption_key_name(value)
        if not name:
            raise DecryptionError("", f"the value is encrypted in an unsupported way ({value[:32]!r})")
        if name not in self._keys.keys:
            self._retry_missing_key(name)
        if name not in self._keys.keys:
            text = f"the value is encrypted with the key {name!r}, which is not in {self._keys.source}"
            raise DecryptionError(name, f"{text}; put the key back and restart the apiservers")
        rest = value[len(_PREFIX) + len(name) + 1 :]
        from cryptography.exceptions import InvalidTag

        try:
            return self._cipher(name).decrypt(rest[:NONCE_BYTES], rest[NONCE_BYTES:], storage_key)
        except InvalidTag, ValueError:
            text = f"the key {name!r} of {self._keys.source} does not decrypt the value"
            reason = "the value was changed or moved, or this is another key of the same name"
            raise DecryptionError(name, f"{text}: {reason}") from None

    def _retry_missing_key(self, name: str) -> None:
        """The key may have been added since; a file that cannot be read counts as one without it."""
        if name in self._missing:
            return
        missing = {**self._missing, name: None}
        try:
            self.reload()
        except UsageError:
            pass
        self._missing = missing

    def _cipher(self, name: str) -> AESGCM:
        found = self._ciphers.get(name)
        if found is None:
            # Takes 20 ms: only if there is something to encrypt.
            from cryptography.hazmat.primitives.ciphers.aead import AESGCM

            found = self._ciphers[name] = AESGCM(self._keys.keys[name])
        return found


def encryption_key_name(value: bytes) -> str:
    """The name of the key that a value is encrypted with; "" for a plain value and an unsupported format."""
    if not value.startswith(_PREFIX):
        return ""
    end = value.find(b":", len(_PREFIX), len(_PREFIX) + _MAX_NAME_LENGTH + 1)
    return value[len(_PREFIX) : end].decode("ascii", "replace") if end > 0 else ""
