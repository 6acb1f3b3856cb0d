"""Key pairs of the bus: one for each host, made at its first start, in files that only their owner can read.

The files have ZeroMQ's format (zmq.auth): Z85 in a few lines of text.
"""

from dataclasses import dataclass, field
from pathlib import Path

import zmq
from zmq.auth import load_certificate
from zmq.utils import z85

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.state_folder import make_subfolder

CLIENT_KEY_NAME = "admin"
"""The name of the key that all hosts use that join, such as commands."""


@dataclass(frozen=True, slots=True)
class KeyPair:
    """32 bytes each."""

    public: bytes
    secret: bytes = field(repr=False)

    @classmethod
    def new(cls) -> KeyPair:
        public, secret = zmq.curve_keypair()
        return cls(z85.decode(public), z85.decode(secret))

    @classmethod
    def read(cls, path: Path) -> KeyPair:
        """UsageError if there is none."""
        try:
            public, secret = load_certificate(path)
            pair = cls(z85.decode(public), z85.decode(secret or b""))
        except (OSError, ValueError, LookupError) as error:
            raise _no_key(path, str(error)) from None
        if len(pair.public) != 32 or len(pair.secret) != 32:
            raise _no_key(path, "not a key pair")
        return pair

    def write(self, path: Path) -> None:
        """All or nothing; at no time can others than the owner read the file."""
        text = (
            "# A key pair of the bus. Any process that can read this file can act as a part of this cluster.\n"
            f'metadata\ncurve\n    public-key = "{z85.encode(self.public).decode()}"\n'
            f'    secret-key = "{z85.encode(self.secret).decode()}"\n'
        )
        replace_file(path, text.encode(), 0o600, sync=False)


class KeyFolder:
    """Only the supervisor writes to it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def path(self, name: str) -> Path:
        return self._folder / f"{name}.key"

    def ensure(self, name: str) -> KeyPair:
        """The pair that is there, or a new one. UsageError if the file is damaged."""
        path = self.path(name)
        if path.exists() and path.stat().st_size:  # a loss of power may leave a new file empty
            return KeyPair.read(path)
        make_subfolder(self._folder, 0o700)
        pair = KeyPair.new()
        pair.write(path)
        return pair

    def forget(self, name: str) -> None:
        self.path(name).unlink(missing_ok=True)


def _no_key(path: Path, why: str) -> UsageError:
    remedy = "remove it, then `down` and `up` make a new one"
    return UsageError(f"the bus key cannot be read: {why}", place=str(path), remedy=remedy, status=1)
