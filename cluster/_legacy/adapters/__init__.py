"""Adapters that do what names of earlier releases did. `names` imports one when a program asks for its name."""
