"""Holds what `survive` says of DaemonSets against the same eight faults on Kubernetes.

drawn          draws DaemonSets
on_kubernetes  puts them through the faults on a real cluster, and records the objects
outcomes       reduces such a record to outcomes, without any code of `survive`
on_capstan     reads the same outcomes from the JSON of `survive`
section        says when two outcomes agree, and which of them count
"""
