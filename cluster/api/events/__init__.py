"""The group events.k8s.io: Events of the core group with other field names."""
