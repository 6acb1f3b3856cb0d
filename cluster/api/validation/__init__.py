"""The errors and warnings of objects that all groups share, in Kubernetes' words."""
