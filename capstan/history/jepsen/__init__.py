"""Reads and writes Jepsen's histories, and their format EDN."""
