"""Reads and checks what a scenario says of a federation."""
