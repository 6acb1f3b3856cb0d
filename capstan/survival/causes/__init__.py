"""Finds why a trial has done harm.

After the `first_run`, `exploration` runs the faults and `outcomes` judges each run. `diagnosis` asks the `kinds`,
which have a class for each cause, and `evidence` collects what all runs have shown of each.
"""
