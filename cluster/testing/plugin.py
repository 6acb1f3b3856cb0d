"""The pytest plugin, for projects that load it by this name."""

from capstan._pytest_plugin import capstan_cluster, capstan_session, pytest_addoption

__all__ = ["capstan_cluster", "capstan_session", "pytest_addoption"]
