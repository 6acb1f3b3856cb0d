"""Reads manifests, finds their kinds and applies them, as kubectl does."""
