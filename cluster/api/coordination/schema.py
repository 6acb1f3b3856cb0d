"""The fields of the group coordination.k8s.io."""

FIELDS = """
Lease                            A lock that expires. Components use Leases for leader election, kubelets for their
                                 heartbeat.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           LeaseSpec
LeaseSpec
  holderIdentity                 string                The current holder.
  leaseDurationSeconds           int(1..)              Seconds after the last renewal at which another candidate may
                                                       take the Lease.
  acquireTime                    micro-time            When the current holder acquired the Lease.
  renewTime                      micro-time            When the current holder last renewed the Lease.
  leaseTransitions               int(0..)              How many times the holder has changed.
  preferredHolder                string                The candidate to which the current holder should pass the Lease.
  strategy                       string                How the holder is chosen.
"""
