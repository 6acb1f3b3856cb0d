"""Checks of a run: may a correct system behave like this?

`registry.py` lists all checks, and adds their findings up to the verdict. That verdict becomes unknown there, when
`validity` finds that the run has not tested what its checks judge. `checker.py` has the types.

    linearizability/   linearizability of one object
    transactions/      anomalies of transactions
    datatypes/         sets, counters, banks, queues and logs
    clients/           sessions, watches, locks, lost writes and availability
    kubernetes/        what controllers, kubelets and proxies promise
    failover/          failover and elections
    raft, inspection   Raft's safety, from journals and from inside a simulated store
    validity/          the gaps that make a verdict unknown, and the details of its setting
    work/              whether the faults gave a mechanism anything to do
"""
