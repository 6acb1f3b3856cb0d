"""Reads what a repository tells Flux and Argo CD to deploy.

`roots` finds the outermost declarations of a folder. `flux` and `argo` turn a declaration into the `model` of an
installation, and `following` renders these until no new declaration appears.
"""
