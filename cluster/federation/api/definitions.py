"""The CustomResourceDefinitions of a hub and of its members."""

from functools import cache

from cluster.api.apiextensions.custom_kinds import key_of_kind, kinds_of
from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.federation.api import clusters, names, placement, services, works


def of_hub() -> list[Object]:
    return [*clusters.definitions(), *placement.definitions(), *works.definitions(), *services.definitions()]


def of_member() -> list[Object]:
    return services.definitions()


@cache
def versions_of(key: str) -> list[Kind]:
    """Returns the served versions of one of the federation's kinds."""
    return next(kinds_of(each) for each in of_hub() if key_of_kind(each) == key)


def find_kind(api_version: str, name: object) -> Kind:
    """Raises UsageError unless a hub serves this kind in this version."""
    keys = {key.partition(".")[0]: key for key in names.API_VERSIONS}
    if not isinstance(name, str) or name not in keys:
        raise UsageError(f"a federation has no kind {name!r}", remedy=f"one of {', '.join(keys)}")
    for kind in versions_of(keys[name]):
        if kind.api_version == api_version:
            return kind
    raise UsageError(f"{api_version} has no {name}", remedy=f"apiVersion: {names.API_VERSIONS[keys[name]]}")
