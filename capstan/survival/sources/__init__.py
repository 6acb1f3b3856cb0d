"""Reads the user's objects. `reading` begins with paths, and `running_cluster` with a cluster.

`gitops` follows what Flux and Argo CD deploy.

In a folder, `installations` finds the `charts`, `kustomizations` and `manifest_files`, and `choice` reads them.
What does not fit together becomes `alternatives` for the user.
"""
