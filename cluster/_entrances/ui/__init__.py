"""The live page (docs/ui.md).

A `Picture` is what the page shows, as values by key. `live` feeds one from a running cluster, `replay` from a recorded
run, and a `History` keeps its changes. `server` sends them to the scripts in assets/, and passes clicks to `strikes`.
"""
