"""Gives each member of a federation its own names in the one world that holds them all."""
