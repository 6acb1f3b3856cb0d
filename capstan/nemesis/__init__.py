"""Fault injection. `injector` takes an entry of a timeline to its function in `actions`, and undoes it later."""
