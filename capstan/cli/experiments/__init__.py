"""The commands that run, search, judge and explain experiments."""
