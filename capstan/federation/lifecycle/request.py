"""Reads the options of `federation up` and `federation join`, for the commands and the Python API."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from capstan.lifecycle.options import options
from cluster.base.errors import UsageError
from cluster.config.cluster_names import check_member_name
from cluster.config.spec import ClusterSpec, FederationMembers, Member, parse

Members = str | Sequence[str] | Mapping[str, Mapping[str, Any]]
"""Names, or the options of each member by its name."""
MEMBER_OPTIONS = ("masters", "workers", "mode", "labels", "provider", "region", "zones")
SHARED = (
    *("profile", "timers", "runtime", "pod_network", "dns", "dns_upstream"),
    *("strict_images", "pull_images", "bus_curve"),
)
"""These options of `up` hold for the hub and all members."""
_OF_HUB = ("hub_masters", "subnet", "log_level")
_IN_UP = {"hub_masters": "masters"}


@dataclass(frozen=True, slots=True)
class Request:
    """The options that were given. `members` and `every` hold fields of `Member`, and `hub` keywords of `up`."""

    members: Mapping[str, Mapping[str, Any]] | None
    every: Mapping[str, Any]
    hub: Mapping[str, Any]
    failover: bool | None

    def fields_of(self, name: str) -> dict[str, Any]:
        return {**self.every, **(self.members or {}).get(name, {})}

    def federation(self) -> FederationMembers:
        """Returns the new federation that is asked for."""
        if self.members is None:
            raise UsageError("a new federation needs members", place="federation up", remedy="--members east,west")
        return FederationMembers(
            {name: replace(Member(), **self.fields_of(name)) for name in self.members}, bool(self.failover)
        )

    def hub_keywords(self, *, shared_only: bool = False) -> dict[str, Any]:
        return {_IN_UP.get(name, name): v for name, v in self.hub.items() if name in SHARED or not shared_only}


def read(members: Members | None, given: Mapping[str, Any]) -> Request:
    """Raises UsageError for an option that does not exist, or a value that no federation can have."""
    rest = dict(given)
    pull = read_names(rest.pop("pull_members", ()), "pull_members")
    failover = rest.pop("failover", None)
    every = member_fields({name: rest.pop(name) for name in ("masters", "workers") if name in rest}, "federation up")
    for name in rest.keys() - {*SHARED, *_OF_HUB}:
        known = ", ".join(("pull_members", "failover", "masters", "workers", *_OF_HUB, *SHARED))
        raise UsageError(f"there is no option {name!r}", place="federation up", remedy=f"one of {known}")
    if not isinstance(failover, bool | None):
        raise UsageError(f"failover={failover!r} is not possible", place="federation up", remedy="True or False")
    wanted = None
    if members is not None:
        stated = members if isinstance(members, Mapping) else {}
        wanted = {name: member_fields(stated.get(name) or {}, name) for name in read_names(members, "members")}
    for name in pull:
        if wanted is None or name not in wanted:
            raise UsageError(
                f"{name!r} is not among the members", place="pull_members", remedy="name it in --members too"
            )
        wanted[name]["pull"] = True
    request = Request(wanted, every, rest, failover)
    options.from_keywords(request.hub_keywords())
    return request


def read_names(given: object, place: str) -> list[str]:
    if isinstance(given, str):
        given = [word.strip() for word in given.split(",") if word.strip()]
    if not isinstance(given, list | tuple | Mapping) or not all(isinstance(name, str) for name in given):
        raise UsageError(f"{given!r} are not names", place=place, remedy='a list, such as ["east", "west"]')
    names = list(given)
    for name in names:
        check_member_name(name, place)
        if names.count(name) > 1:
            raise UsageError(f"{name!r} is named twice", place=place, remedy="give each member a name of its own")
    return names


def member_fields(given: object, place: str) -> dict[str, Any]:
    """Returns the fields of `Member` that these options set. Raises UsageError."""
    if not isinstance(given, Mapping):
        raise UsageError(f"{given!r} are not options", place=place, remedy='a dict, such as {"workers": 1}')
    for name in given.keys() - MEMBER_OPTIONS:
        raise UsageError(f"there is no option {name!r}", place=place, remedy=f"one of {', '.join(MEMBER_OPTIONS)}")
    fields = dict(given)
    if "mode" in fields:
        if (mode := fields.pop("mode")) not in ("push", "pull"):
            raise UsageError(f"there is no mode {mode!r}", place=place, remedy="push or pull")
        fields["pull"] = mode == "pull"
    member = parse(Member, fields, place)
    ClusterSpec(member.masters, member.workers)  # raises for numbers that no cluster can have
    return {name: getattr(member, name) for name in fields}


def check_unchanged(name: str, had: Member, fields: Mapping[str, Any], remedy: str) -> None:
    """Raises UsageError if the fields would change a member that exists."""
    for field, value in fields.items():
        if (old := getattr(had, field)) != value:
            raise UsageError(f"{name!r} has {field}={old!r}", remedy=f"leave that option out; {remedy}")
