"""The custom resources of a federation: Karmada's kinds for placement, and those of the Multi-Cluster Services API."""
