"""The runtime `simulated`, whose containers run no program."""
