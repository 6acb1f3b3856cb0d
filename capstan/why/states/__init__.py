"""Explains the state of each kind of subject: objects, hosts, operations and requests.

objects, hosts, operations     the state of each of these subjects
service_requests, anomalies    why a request to a Service has failed, a read was stale or a write lost
in_force                       the faults that touch an object without being a cause
lease_waits                    for how long a standby has to leave the Lease to its last holder
restores                       what a restore of the store has lost or brought back, and what caches miss after it
shortages, exhaustion          what a stress has ended and what ran out before any fault, and the words for that
busy_machine                   whether the real machine's load explains a silence that nothing else does
"""
