"""The classes of the Python API, which the package `capstan` exports.

`handle.AsyncCluster` is the public face of `RunningCluster`, and `blocking.Cluster` is its blocking form.
The two modules in `capstan.federation.python` are related in the same way.
"""
