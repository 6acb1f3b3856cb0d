"""Chaos Mesh files, read as scenarios."""
