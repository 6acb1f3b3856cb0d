"""The classes of the Python API, which the package `capstan` exports.

`handle.AsyncCluster` is the public face of the library's `RunningCluster`, and `blocking.Cluster` is its blocking form.
The two modules for a federation are related in the same way.
"""
