"""Kubernetes' control plane. Its components talk to each other over the bus only. From lower to higher layers:

api             the kinds of objects: schemas, defaults, validation and printers
pki             certificates and keys
client          the API client, informers, work queues and leader election
apiserver       the request pipeline, from authentication to storage
balancer        the balancer in front of the apiservers
controllers     the controller manager's reconcilers, also those of the cloud and of a federation
scheduler       binds pods to nodes
addons          the objects of cluster DNS and of the ingress controller
upstream        Kubernetes' own programs and etcd, as hosts of a cluster
topology        says which component runs on which machine, and with which configuration
preloading      prepares the components in the process from which many clusters are forked
"""
