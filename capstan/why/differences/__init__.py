"""Compares what an object wants with what it has, and follows each part of the difference to its root.

The components' rules are not repeated here. A part leads to the wait that a component has recorded, or asks the
scheduler's filters and the DaemonSet controller's choice of nodes. These modules only find the field behind that.

    inquiry, kinds      the objects and the record at one moment, and the comparison that suits each kind
    manifest            finds a pod's field in the object that the user has written, and words a root there
    waits               follows the waits that controllers have recorded
    pods, placement     why a pod is not ready, and why it has no node
    containers          why a container does not run
    the others          one module for each group of kinds, and `generic` for all the rest
"""
