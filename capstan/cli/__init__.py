"""The command line: `main.py` has the table of commands, the other modules a group of commands each."""
