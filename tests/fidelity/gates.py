"""The feature gates with which Capstan reacts as the release that the comparisons run.

As a program, this is `capstan` with those gates for defaults. That serves the commands that make their own clusters."""

import sys
from dataclasses import replace
from pathlib import Path

AS_MEASURED = {"NodeControllerLeaseCircuitBreaker": False, "ChangeContainerStatusOnKubeletRestart": True}
"""Kubernetes 1.34 has neither gate, and behaves as with these values."""

if __name__ == "__main__":
    sys.path[0] = str(Path(__file__).parents[2])
    import launch
    from cluster.config import feature_gates

    for name, value in AS_MEASURED.items():
        feature_gates.GATES[name] = replace(feature_gates.GATES[name], default=value)
    launch.main()
