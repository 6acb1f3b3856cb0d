"""What a runtime writes down about a container at its start, so that a restarted kubelet can take it over."""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from nodes.runtime.interface import ContainerSpec

HEADROOM = 256 * 1024 * 1024
"""Bytes beyond a container's memory limit, for the interpreter."""


@dataclass(frozen=True, slots=True)
class Kept:
    """The file `spec` of a container. The names of the fields are its keys, so earlier releases have fixed them."""

    image: str = ""
    id: str = ""
    """The image's id."""
    ip: str = ""
    env: Mapping[str, str] = field(default_factory=dict)
    work: str = ""
    """The working directory of commands in the container, as the container names it."""
    typed: bool = False
    """Whether it takes input from attached sessions."""
    tty: bool = False
    once: bool = False
    """Whether its input ends with the first attached session (stdinOnce)."""
    room: int = 0
    """The bytes for Capstan's own interpreter, if that runs in the container."""
    stop: int = 0
    """The number of the signal that asks it to end, or 0 for SIGTERM."""
    message_from_log: bool = False
    """Whether the end of its log is its termination message, if it fails without leaving one."""

    @classmethod
    def of(
        cls,
        spec: ContainerSpec,
        image_id: str,
        env: Mapping[str, str],
        work: str,
        *,
        builtin: str,
        stop: int = 0,
        message_from_log: bool = False,
    ) -> Kept:
        """Describes a container that is about to start. `builtin` is that of its `StartRequest`."""
        return cls(
            *(spec.image, image_id, spec.ip, env, work),
            typed=spec.stdin or spec.tty,
            tty=spec.tty,
            once=spec.stdin and spec.stdin_once,
            room=HEADROOM if builtin else 0,
            stop=stop,
            message_from_log=message_from_log,
        )

    def to_data(self) -> dict[str, Any]:
        return {each.name: getattr(self, each.name) for each in fields(self)}

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> Kept:
        """Reads the file's map. An earlier release wrote fewer keys, and the others get their defaults."""
        return cls(**{each.name: data[each.name] for each in fields(cls) if each.name in data})

    def memory(self, limits: Mapping[str, int]) -> int:
        """Returns the bytes above which the container is killed, or 0. The interpreter is not held against it."""
        return limits["memory"] + self.room if limits.get("memory") else 0
