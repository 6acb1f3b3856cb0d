"""The faults on a cluster that is up, whichever entrance has injected them.

`faults` lists and ends them, `custody` gives each an owner, and `strike` plays one entry of a timeline.
"""
