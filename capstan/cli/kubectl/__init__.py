"""The commands that kubectl has too, with its arguments and messages."""
