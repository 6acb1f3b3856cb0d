"""The group apiregistration.k8s.io: which server handles which API."""
