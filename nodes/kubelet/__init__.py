"""The kubelet: the agent of a node. Start at `component.py`.

When something happens to a pod (an event of the watch, of the runtime, of a probe or a timer), `podworker.py` records
it in the pod's facts (`observed_state.py`), computes the next actions from them (`podstate.py`), carries them out, and
has the new status (`podstatus.py`) written by `status_manager.py`. It reaches containers through
`nodes/runtime/interface.py`, and `decisions.py` gives the reasons for it all. The faults that need the kubelet's help
are in `idling.py`, `node/runtime_health.py` and `node/shutdown.py`.

    node          registers the Node, and sends its status and its heartbeat
    eviction      ends pods when the node runs short of memory or disk
    storage       attaches disks, and mounts the volumes of pods
    static_pods   looks after the control plane on a master
    https         serves the kubelet's port, with its metrics
"""
