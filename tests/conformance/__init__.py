"""The contract of hosts and worlds, tested in both worlds. `suite` and `newer` have Kubernetes' conformance tests."""
