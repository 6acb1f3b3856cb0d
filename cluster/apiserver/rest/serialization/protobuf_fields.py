"""The table of protobuf messages under its earlier name."""

from cluster.api.wire.messages import MESSAGES

__all__ = ["MESSAGES"]
