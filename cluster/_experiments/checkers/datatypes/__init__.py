"""Checks of the data types in Maelstrom's workloads: functions from a history to a finding."""
