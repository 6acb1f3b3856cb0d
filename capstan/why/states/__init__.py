"""Explains the state of each kind of subject: objects, hosts, operations and requests."""
