"""For people's own controllers: a cluster for their tests, and a check on stale caches (docs/controllers.md)."""
