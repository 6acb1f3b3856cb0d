"""Answers why something has happened, or has not, from the decisions that components have recorded.

`evidence` holds what a run or a running cluster has recorded, and `explainer` follows it into an `answer`.
"""
