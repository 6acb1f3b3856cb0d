"""Signs and verifies the JWTs of ServiceAccounts (RFC 7519). Claims are checked in
cluster/apiserver/auth/tokens.py."""

import hashlib
import json
from base64 import urlsafe_b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_pem_private_key,
)
from jwt.algorithms import ECAlgorithm

from cluster.base.errors import UsageError

ALGORITHM = "ES256"
MAX_TOKEN_LENGTH = 16 << 10


class UnverifiableToken(Exception):
    """The token is not a JWT, or not signed by one of the keys; the message has the reason."""


class TokenKeys:
    """`keys`: private keys, PEM. The first signs; all verify."""

    def __init__(self, keys: Sequence[bytes]) -> None:
        self._keys: dict[str, ec.EllipticCurvePrivateKey] = {}
        for pem in keys:
            try:
                key = load_pem_private_key(pem, password=None)
            except ValueError as error:
                raise UsageError(f"not a PEM private key: {error}", place="token signing key") from None
            if not (isinstance(key, ec.EllipticCurvePrivateKey) and isinstance(key.curve, ec.SECP256R1)):
                raise UsageError("not a P-256 key", place="token signing key")
            self._keys[_key_id(key)] = key
        self._first = next(iter(self._keys))
        self._signer = jwt.Key.load(self._keys[self._first], ALGORITHM)
        self._verifiers = {name: jwt.Key.load(key.public_key(), ALGORITHM) for name, key in self._keys.items()}

    @staticmethod
    def read(path: str) -> TokenKeys:
        """UsageError when there is none."""
        try:
            return TokenKeys([Path(path).read_bytes()])
        except OSError as error:
            raise UsageError(f"the key that signs tokens cannot be read: {error.strerror}", place=path) from None

    def sign(self, claims: Mapping[str, Any]) -> str:
        return jwt.encode(dict(claims), self._signer, headers={"kid": self._first})

    def verify(self, token: str) -> dict[str, Any]:
        """The claims, expired or not. UnverifiableToken."""
        if len(token) > MAX_TOKEN_LENGTH:
            raise UnverifiableToken(f"the token is longer than {MAX_TOKEN_LENGTH} bytes")
        try:
            name = jwt.get_unverified_header(token).get("kid") or self._first
        except jwt.InvalidTokenError:
            raise UnverifiableToken("the token is neither a JWT nor a static token of this cluster") from None
        key = self._verifiers.get(name)
        if key is None:
            raise UnverifiableToken("the token is signed by a key that this cluster does not have")
        unchecked = {f"verify_{claim}": False for claim in ("exp", "nbf", "iat", "aud", "iss", "sub", "jti")}
        try:
            claims: dict[str, Any] = jwt.decode(token, key, options=unchecked)  # type: ignore[arg-type]
        except jwt.InvalidTokenError:
            raise UnverifiableToken("the token's signature does not match its claims") from None
        return claims

    def jwks(self) -> dict[str, Any]:
        """The public keys as a JWK set (RFC 7517), for services outside of the cluster that verify tokens."""
        keys = [
            json.loads(ECAlgorithm.to_jwk(key.public_key())) | {"kid": name, "use": "sig", "alg": ALGORITHM}
            for name, key in self._keys.items()
        ]
        return {"keys": keys}


def new_signing_key() -> bytes:
    """A new private key, PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def _key_id(key: ec.EllipticCurvePrivateKey) -> str:
    public = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return urlsafe_b64encode(hashlib.sha256(public).digest()).rstrip(b"=").decode()
