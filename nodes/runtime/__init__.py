"""The container runtimes, which lie below the kubelet and import nothing of it.

`interface.py` has the protocol `Runtime` and the values that the kubelet exchanges with it. Three modules implement it:

    container_runtime  the runtime `container`, which runs processes in namespaces
    process            the runtime `process`, which runs plain processes
    simulated          the runtime `simulated`, which has no processes and behaves by the table of its `stages.py`

The first two are siblings, and are made of the same parts:

    forked             their base, which pulls images, and starts, signals and removes containers and their commands
    runtime_client     the connection to the fork server
    container_table    the containers that run or have ended, which a restarted kubelet takes over
    container_files    a container's folder, in which `kept.py` describes its start and `exits.py` its end
    images, programs   what runs for an image, and the programs of the built-in ones
"""
