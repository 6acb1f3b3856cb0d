"""The table of protobuf messages under its earlier name."""

from cluster._kubernetes.api.wire.messages import MESSAGES

__all__ = ["MESSAGES"]
