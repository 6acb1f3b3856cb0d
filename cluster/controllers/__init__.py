"""The controllers. Each is a function from the cached objects and a key to a plan of actions.

`manager` runs them on the elected master: it calls `reconcile` for each key that a change maps to, and `plan_executor`
sends the plan's writes. Controllers are level-triggered: a key names an object, not an event, so reconciling it once
too often does no harm. Responses to writes go into the cache, so that a controller sees its own writes at once.

    deployment/, replicaset, replicationcontroller    rollouts, and the number of a workload's pods
    daemonset/, statefulset/, job/                    the other workloads, with CronJobs
    autoscaling/                                      the horizontal pod autoscaler
    nodelifecycle/                                    marks and taints a silent node, and evicts its pods
    disruption                                        the status of PodDisruptionBudgets
    endpoint/                                         the Endpoints and EndpointSlices of Services
    garbage, podgc, namespace                         delete dependents, stranded pods, and a namespace's contents
    resourcequota                                     the usage of quotas
    volume/                                           provisions, binds and attaches volumes
    auth/                                             service accounts, tokens, certificates and roles
    cloud/                                            the cloud-controller-manager

The other modules are what the controllers share. Labs import from `plan`, so that module's path is public.
"""
