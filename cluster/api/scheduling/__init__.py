"""The group scheduling.k8s.io: priorities of pods."""
