"""The cloud-controller-manager: Services, Nodes and routes follow the pretend cloud (nodes/cloud)."""
