"""The sentences for the decisions of the store's members, the apiservers and the candidates for Leases."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

SENTENCES: Mapping[str, str | Callable[[Mapping[str, Any]], str]] = {}
