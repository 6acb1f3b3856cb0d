"""The options of `up`, for the command, the fixture and the Python API. `options` makes a spec from all of them."""
