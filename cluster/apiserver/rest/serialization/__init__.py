"""Decodes request bodies and encodes responses: content negotiation, JSON, YAML, protobuf."""
