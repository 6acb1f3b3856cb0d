"""The fields of the group coordination.k8s.io."""

FIELDS = """
Lease                            A lock that expires. Components use Leases for leader election, kubelets for their
                                 heartbeat.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           LeaseSpec
LeaseSpec
  holderIdentity                 text                  The current holder.
  leaseDurationSeconds           int32(1..)            Seconds after the last renewal at which another candidate may
                                                       take the Lease.
  acquireTime                    micro-time            When the current holder acquired the Lease.
  renewTime                      micro-time            When the current holder last renewed the Lease.
  leaseTransitions               int32(0..)            How many times the holder has changed.
  preferredHolder                text                  The candidate to which the current holder should pass the Lease.
  strategy                       text                  How the holder is chosen.
"""
