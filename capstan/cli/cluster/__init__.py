"""The commands that start, show, break and stop a cluster that stays up.

`lifecycle` has `up`, `down`, `status` and `node`, and `faults` has `kill`, `partition`, `heal` and their like.
`capstan/cli/command_table.py` names the module of every command.
"""
