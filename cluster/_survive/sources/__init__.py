"""Reads the user's objects. `reading` begins with paths, and `running_cluster` with a cluster.

In a folder, `installations` finds the `charts`, `kustomizations` and `manifest_files`, and `choice` takes some.
"""
