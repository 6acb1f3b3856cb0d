"""The fields of the group node.k8s.io."""

FIELDS = """
RuntimeClass                     A container runtime that pods can select.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  handler!0                      dns-label             The name of the runtime in the configuration of the nodes. Cannot
                                                       be changed.
  overhead                       Overhead              Resources that a pod needs in addition to its containers.
  scheduling                     Scheduling            The nodes that have this runtime.
Overhead
  podFixed                       {ruled: quantity} at ../limits  The resources for each pod.
Scheduling
  nodeSelector                   labels atomic         Labels of the nodes.
  tolerations                    [Toleration] at tolerations  Tolerations to add to the pods.
"""
