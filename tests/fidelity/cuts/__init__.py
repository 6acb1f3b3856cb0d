"""Holds the answers of `cap -f` against the same cuts on Kubernetes with three masters.

drawn          draws applications, each with one cut
on_kubernetes  makes a cut on a real cluster, and records objects, requests and processes
outcomes       reduces such a record to outcomes, without any code of `cap`
on_capstan     reads the same outcomes from the JSON of `cap -f`
section        says when two outcomes agree, and which of them count
"""
