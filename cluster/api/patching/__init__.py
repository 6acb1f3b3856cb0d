"""Patches of objects, and server-side apply with its managed fields."""
