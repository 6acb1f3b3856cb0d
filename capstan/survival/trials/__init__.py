"""Turns `faults` into `scenarios`, runs them, and measures the `harm` in each `observation`."""
