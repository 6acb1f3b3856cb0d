"""The DaemonSet controller: one pod on each eligible node.

`controller` creates, deletes and rolls out the pods. `pods` decides which nodes are eligible, and makes their pods.
`census` sorts the nodes by what has to be done there.
"""
