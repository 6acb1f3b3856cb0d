"""Tools for people's own controllers: the fixture's reset, and the check on stale caches (docs/controllers.md)."""
