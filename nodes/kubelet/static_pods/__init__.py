"""The programs of a master as static pods of its kubelet, as kubeadm sets them up.

They are hosts of the cluster and no containers. `manifests.py` describes them as pods, `program.py` probes one and
restarts it, `mirrors.py` finds them on the machine and keeps a mirror pod of each in the API, and `logs.py` serves
their logs.
"""
