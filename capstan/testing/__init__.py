"""This package helps people to test their own controllers (docs/guides/test-an-operator.md).

`baseline.py` resets the cluster of the pytest fixture, and `stale_cache` checks an operator on a stale cache.
"""
