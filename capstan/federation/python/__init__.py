"""The classes `Federation` and `AsyncFederation` of the Python API."""
