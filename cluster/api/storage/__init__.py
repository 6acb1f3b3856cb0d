"""The group storage.k8s.io: storage classes and CSI drivers."""
