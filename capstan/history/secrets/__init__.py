"""Finds secret values, and masks them in all that people see or publish."""
