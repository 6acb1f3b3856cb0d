"""The three runtimes that implement `nodes._kubelet.runtime.Runtime`. `container_runtime.py` runs processes in
namespaces and `process.py` plain ones, both with the programs of `programs/` for built-in images. `simulated.py`
behaves by the table of `stages.py`, without processes."""
