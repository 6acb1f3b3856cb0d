"""The group discovery.k8s.io: the endpoints of Services."""
