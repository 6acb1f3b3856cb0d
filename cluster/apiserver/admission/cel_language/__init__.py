"""The Common Expression Language (CEL), as Kubernetes configures it. `../cel.py` is its interface.

syntax.py       text to a tree
signatures.py   static types, and the signatures of functions
values.py       values at run time, their equality and their conversions
checker.py      the type of an expression, and the estimate of its cost
evaluator.py    the value of an expression
environments.py the variables of each place where the API takes an expression
standard.py     operators and functions of the language itself; those of Kubernetes are in `../celfunctions.py`
"""
