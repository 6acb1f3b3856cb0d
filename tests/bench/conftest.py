import pytest

from bench import store_workload


@pytest.fixture
def few_keys(monkeypatch):
    """Makes the store's benchmark use 320 keys, because writing its 10,000 would take longer than the rest of a
    test."""
    monkeypatch.setattr(store_workload, "KEYS", 320)
    return 320
