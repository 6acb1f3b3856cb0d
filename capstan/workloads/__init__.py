"""Workloads: clients that use the cluster during a run and record every operation. One module for each type, with a
function `run_client` that goes on until it is cancelled; `registry.WORKLOADS` lists them by name."""
