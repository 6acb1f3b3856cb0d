"""The group flowcontrol.apiserver.k8s.io: priorities of API requests."""
