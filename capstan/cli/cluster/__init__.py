"""The commands that start, show, break and stop a cluster that stays up."""
