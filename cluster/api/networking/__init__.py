"""The group networking.k8s.io: ingresses and network policies."""
