"""The faults on a cluster that is up, whether a command, the live page or the Python API has injected them.

`faults` lists and ends them, `custody` gives each an owner, and `strike` plays one entry of a timeline.
"""
