"""Mutants of experiments: twelve that an application violates, and each of them with one mistake that people make.

experiments.py   the experiments, their applications and the bystanders
operators.py     the mistakes
rule.py          what the verdict of a mutant may be, decided without the code that words it
registers.py     the database of the experiments with own clients
"""
