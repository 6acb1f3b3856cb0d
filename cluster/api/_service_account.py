"""Where a pod finds the credentials of its service account."""

SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
"""The mountPath of the volume that admission adds to every container."""
