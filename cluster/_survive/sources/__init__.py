"""Reads the user's manifests, charts, kustomize folders and running clusters."""
