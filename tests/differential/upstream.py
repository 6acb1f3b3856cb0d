"""Kubernetes' own control plane as the differential suite uses it."""

import http.client
import subprocess
import time

from bench._harness.kubernetes import ControlPlane
from tests.differential.cases import Answer

GATES = """
ClusterTrustBundle ClusterTrustBundleProjection ContainerRestartRules ContainerStopSignals DRAConsumableCapacity
DRADeviceBindingConditions DRADeviceTaints DRAExtendedResource DRAPartitionableDevices
DeploymentReplicaSetTerminatingReplicas EnvFiles HPAConfigurableTolerance HPAScaleToZero HostnameOverride ImageVolume
MaxUnavailableStatefulSet MutableCSINodeAllocatableCount RelaxedServiceNameValidation ResourceHealthStatus
StrictIPCIDRValidation
""".split()
"""These are off in 1.34, but their fields work in the release that Capstan reports."""


class Kubernetes(ControlPlane):
    def __init__(self, quiet):
        """An unexpected state counts as settled after `quiet` seconds without a change."""
        usage = subprocess.run(["kube-apiserver", "--help"], capture_output=True, text=True).stdout
        self._gates = ",".join(f"{gate}=true" for gate in GATES if f":{gate}=true|false" in usage)
        super().__init__(None, {"feature-gates": self._gates}, {"GOGC": "400"})  # Go then collects less garbage
        self._quiet = quiet
        self._connection = None

    def __exit__(self, *_):
        self._disconnect()
        super().__exit__()

    def send(self, method, url, headers, body):
        is_reused = self._connection is not None
        if not is_reused:
            self._connection = self.connect()
        try:
            self._connection.request(method, url, body or None, {"authorization": f"Bearer {self.token}", **headers})
            response = self._connection.getresponse()
            return Answer.parse(response.status, response.read(), response.getheader("Warning", ""))
        except (OSError, http.client.HTTPException) as error:
            # The server ends a connection that was idle for long, and also one whose handler panics.
            self._disconnect()
            self.check_processes()
            return self.send(method, url, headers, body) if is_reused else Answer(599, {"message": repr(error)})

    def start_controllers(self):
        # With these gates, both programs would wait for kinds that the apiserver does not serve.
        gates = ",".join(gate for gate in self._gates.split(",") if not gate.startswith(("DRA", "ClusterTrust")))
        both = {"feature-gates": gates, "kube-api-qps": 200, "kube-api-burst": 400}
        self.start_manager_and_scheduler(both, {"node-monitor-grace-period": "1h"})

    def settle(self, look, is_expected):
        """Returns what `look` returns once that has stayed the same for a while, a short one if it is as expected."""
        state = None
        for _ in self.wait("a settled state"):
            if (latest := look()) != state or latest is None:
                state, since = latest, time.monotonic()
            elif time.monotonic() > since + (1 if is_expected(state) else self._quiet):
                return state

    def _disconnect(self):
        if self._connection is not None:
            self._connection.close()
            self._connection = None
