"""Faults as rules, the same in both worlds. `ruleset` decides whether a message is dropped, delayed or repeated."""
