"""The apiserver: the only way to the store for all other components. Any number of them run side by side.

A `create pod` passes these modules:

    bus, rest/handlers            a message of the bus, or an HTTP request, is read into a request
    pipeline                      authentication, audit, flow control, authorization, deadline, injected faults
    registry/writes               `WriteVerbs.create`
    registry/decoder, strategy    the object is decoded, gets the server's metadata, defaults, and is validated
    admission/controller          `AdmissionController`: plugins, webhooks, policies, quotas
    storage/objects               `ObjectStorage.commit` writes it in one transaction
    storage/cacher                the store's watch returns the event: `watch_cache`, then `broadcaster` to all watches

`component` wires the parts together, `config` has the settings, `bootstrap` creates the first objects.
Without a quorum, `storage/connection` decides how a request ends, `rotation` sends clients on the bus elsewhere, and
`endpoint_reconciler` takes this apiserver out of the Service `kubernetes`.
`capacity` makes a simulated apiserver as slow as its scenario states.
`outbound` has its own calls into the cluster, and `aggregation` follows the APIServices.
"""
