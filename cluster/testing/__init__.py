"""The pytest plugin and the cluster of its fixture, for tests of your own controllers (docs/controllers.md)."""
