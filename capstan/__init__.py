"""Capstan's public Python API (docs/python.md).

pytest imports this package in every project that has Capstan installed, so it imports nothing until a name is used.
"""
