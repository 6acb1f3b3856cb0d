"""The pytest plugin and the cluster of its fixture, for tests of controllers (docs/reference/python.md#pytest)."""
