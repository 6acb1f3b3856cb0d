"""A cluster that is up. `cluster_folder` finds it, and `RunningCluster` is the one object for it.

The Python API is that object's public face, so whatever only Capstan needs goes here and not into the API.
"""
