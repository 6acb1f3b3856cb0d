"""Around a replica of an eventually consistent store."""

from typing import Any

from capstan.course.labs.shells import Shell


class ReplicaShell(Shell):
    def boot(self, name: str) -> None:
        self._replica = self.load("replica").Replica(name)

    def write(self, key: str, value: str, wall: float) -> None:
        self._replica.write(key, value, wall)

    def read(self, keys: list[str]) -> list[str | None]:
        return [self._replica.read(key) for key in keys]

    def state(self) -> Any:
        return self._replica.state()

    def merge(self, state: Any) -> None:
        self._replica.merge(state)
