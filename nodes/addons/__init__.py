"""The programs that run in the pods of add-ons. Their objects are in `cluster/addons`.

dns         the records of Services and pods, and the server in the pods of kube-dns
ingress     the controller for Ingresses and Gateways
"""
