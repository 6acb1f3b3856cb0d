"""Where a pod finds the credentials of its service account."""

SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
"""The mountPath of the volume that admission adds to every container."""
TOKEN_VOLUME_PREFIX = "kube-api-access-"
"""The beginning of that volume's name."""
