"""Chaos Toolkit experiments, read and written."""
