"""The CustomResourceDefinitions of a hub and of its members."""

from __future__ import annotations

from cluster.api._federation import clusters, placement, services, works
from cluster.api.meta import Object


def of_hub() -> list[Object]:
    return [*clusters.definitions(), *placement.definitions(), *works.definitions(), *services.definitions()]


def of_member() -> list[Object]:
    return services.definitions()
