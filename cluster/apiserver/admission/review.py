"""The interface of admission plugins: the request under review, and the objects that a plugin may read."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.schemas.conversion import Versions
from cluster.apiserver import errors
from cluster.apiserver.auth.attributes import Attributes, UserInfo
from cluster.base.errors import StatusError

CREATE, UPDATE, DELETE, CONNECT = "CREATE", "UPDATE", "DELETE", "CONNECT"
APISERVER_USER = UserInfo("system:apiserver", ("system:masters",))
"""The user of the apiserver's own requests."""


@dataclass(slots=True)
class Review:
    """Kubernetes' admission.Attributes. `obj`: as it is to be, None for a deletion; `old`: as it is, None for a
    creation. Plugins replace `obj`, and never change one in place."""

    kind: Kind
    operation: str
    obj: Object | None
    old: Object | None = None
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    user: UserInfo = APISERVER_USER
    dry_run: bool = False
    options: Object = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    annotations: dict[str, str] = field(default_factory=dict)
    """For the audit log."""
    request_kind: Kind | None = None
    """The version that the client has used, where `kind` is that of `obj` and `old`."""
    versions: Versions | None = None
    show: Callable[[str, str, Sequence[Object]], Sequence[Object]] = lambda kind, api_version, stored: stored
    """Returns stored objects of another kind, such as a policy's parameters, in one of its versions."""

    def in_version(self, kind: Kind | None) -> Review:
        """Returns the review as a webhook or policy sees it whose rules name that version."""
        if kind is None or self.versions is None or kind.api_version == self.kind.api_version:
            return self
        converted = self.versions.convert([obj for obj in (self.obj, self.old) if obj], kind.api_version)
        return replace(self, kind=kind, obj=self.obj and converted[0], old=self.old and converted[-1])

    def take_object(self, other: Review) -> None:
        """Takes over the object that was changed in the result of `in_version`."""
        if self.versions is not None and other.obj is not None:
            self.obj = self.versions.convert([other.obj], self.kind.api_version)[0]

    @property
    def current(self) -> Object:
        """The object that it is about."""
        return self.obj if self.obj is not None else self.old or {}

    def spec(self) -> Object:
        """{} where it is not a map, which validation refuses."""
        found = (self.current if self.obj is None else self.obj).get("spec")
        return found if type(found) is dict else {}

    def with_spec(self, **fields: Any) -> None:
        assert self.obj is not None
        self.obj = {**self.obj, "spec": {**self.spec(), **fields}}

    def warn(self, text: str) -> None:
        if text not in self.warnings:
            self.warnings.append(text)

    def forbidden(self, why: str, **blame: str) -> StatusError:
        """In Kubernetes' words: pods "a" is forbidden: ...

        For `capstan why`, `blame` may have the refused `field`, and as subjects the object whose `rule` refuses it, or
        one that is `absent`. It reaches clients on the bus, and is left out of a Status."""
        return errors.forbidden(self.kind, self.name, why, **({"blame": blame} if blame else {}))


@dataclass(frozen=True, slots=True)
class Sources:
    """Objects of the watch cache: `find(kind, key)`, `all(kind)`, `in_namespace(kind, namespace)`; none of a kind that
    does not exist. `toleration_seconds`: how long a pod tolerates a node that is not ready."""

    toleration_seconds: int
    find: Callable[[str, str], Object | None]
    all: Callable[[str], Iterable[Object]]
    in_namespace: Callable[[str, str], Sequence[Object]]
    is_allowed: Callable[[UserInfo, Attributes], bool] = lambda user, attributes: True
    """Asks the authorizers. An apiserver without RBAC allows everything."""


Step = Callable[[Review, Sources], None]
"""Changes `review.obj`, warns, or refuses with a StatusError."""


@dataclass(frozen=True, slots=True)
class Plugin:
    """`kinds`: that it concerns, by operation. `mutate` comes before defaults and validation of the object, `validate`
    after. Neither is called for subresources unless `subresources` names them."""

    name: str
    kinds: dict[str, tuple[str, ...]]
    mutate: Step | None = None
    validate: Step | None = None
    subresources: tuple[str, ...] = ("",)


def maps(value: Any) -> list[Object]:
    """The maps in a list; [] for any other value."""
    return [item for item in value if type(item) is dict] if type(value) is list else []
