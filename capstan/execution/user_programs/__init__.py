"""Runs the user's own checks, rules and generators."""
