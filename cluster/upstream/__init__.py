"""Runs Kubernetes' own programs as hosts: etcd, kube-scheduler and kube-controller-manager.

programs.py    their command lines and files, and what the lines of their logs mean (pure)
process.py     starts a program as a child of its host's process, on that host's network
hosts.py       the components, which `cluster.topology` names
"""
