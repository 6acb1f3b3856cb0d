import pytest

from bench import store_workload


@pytest.fixture
def few_keys(monkeypatch):
    """Filling a store with the benchmark's 10,000 keys would take longer than the rest of a test."""
    monkeypatch.setattr(store_workload, "KEYS", 320)
    return 320
