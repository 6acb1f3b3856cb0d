"""Adapters that do what names of earlier releases did. Only `cluster._moved` imports them, when a program asks."""
