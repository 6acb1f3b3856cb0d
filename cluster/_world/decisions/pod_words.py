"""The sentences for the decisions of the scheduler, the kubelet and kube-proxy."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

SENTENCES: Mapping[str, str | Callable[[Mapping[str, Any]], str]] = {}
