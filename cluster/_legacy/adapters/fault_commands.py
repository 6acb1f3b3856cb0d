"""Keeps a sentence of the help of `kill` and `pause`, from the time before they took `--for`."""

UNDONE = '`strike "{}: TARGET" --for 5s` undoes it after a while.'
