"""The components that run etcd, kube-scheduler and kube-controller-manager."""

import asyncio
import math
from collections.abc import Awaitable, Callable
from functools import partial

from cluster.base.backoff import Backoff
from cluster.base.errors import HaltError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.client.informer import InformerSet
from cluster.controllers.manager import Runner
from cluster.controllers.volume import attachdetach
from cluster.controllers.volume import provisioner as persistentvolume_provisioner
from cluster.journal.text import ERROR
from cluster.proc.child import LISTENING
from cluster.proc.text_log import logger
from cluster.upstream import programs
from cluster.upstream.process import Sigterm, machine_load, run_program
from cluster.upstream.programs import Command, Config, Line
from cluster.world.host import Host

RESTARTS = Backoff(0.5, 10.0)
"""The wait before a program starts again. It grows while the program ends again and again."""
STEADY_SECONDS = 30.0
"""A program that has run this long is started again after the shortest wait."""
EARLY_SECONDS = 15.0
"""A program that ends so soon after it has taken its Lease may have been too busy with its start to renew it."""
STORAGE_DRIVER = (persistentvolume_provisioner.CONTROLLER, attachdetach.CONTROLLER)
"""The controllers of Capstan's own disks, which kube-controller-manager lacks."""


class _Output:
    """Passes the lines of one start of a program on to its host's log and journal."""

    def __init__(self, host: Host, read: Callable[[str], Line]) -> None:
        self.started = False
        self.leads = asyncio.Event()
        self.leads_since = -math.inf
        self._host = host
        self._read = read
        self._last = Line(0, "it printed nothing")

    def take(self, text: str) -> None:
        line = self._read(text)
        logger.log(line.level, "%s", line.text)
        if line.text and (line.level >= ERROR or self._last.level < ERROR or not self.started):
            self._last = line
        if line.started and not self.started:
            self.started = True
            self._host.note(LISTENING, {})
        if line.role is not None:
            self._host.note("role", line.role)
            if line.role["role"] == "leader":
                self.leads.set()
                self.leads_since = self._host.clock.monotonic()

    def describe_end(self, program: str, status: int) -> str:
        if status < 0:
            return f"{program} was ended by signal {-status}"
        return f"{program} ended with exit code {status}: {self._last.text.partition(' stacktrace=')[0][:500]}"


async def etcd(host: Host, config: Config) -> None:
    """Runs one member of etcd. The host ends when the member does, as one of Capstan's own store would."""
    output = _Output(host, programs.EtcdLog(host.name, config).read)
    status = await run_program(host, config, programs.etcd_command(host.name, config), output.take, Sigterm(Rpc(host)))
    raise HaltError(output.describe_end(config.program, status))


async def scheduler(host: Host, config: Config) -> None:
    """Runs kube-scheduler for ever."""
    await _keep_running(Rpc(host), config, programs.scheduler_command)


async def controller_manager(host: Host, config: Config) -> None:
    """Runs kube-controller-manager for ever, and the controllers of Capstan's disks whenever it holds the Lease."""
    timing = config.timing
    client = Client(Rpc(host, keepalive=timing.watch_keepalive), config.apiservers, timeout=timing.request_timeout)

    async def drive_storage() -> None:
        informers = InformerSet(client, timing)
        runners = [Runner(host, timing, client, informers, controller) for controller in STORAGE_DRIVER]
        async with asyncio.TaskGroup() as group:
            group.create_task(informers.run())
            await informers.wait_synced()
            for runner in runners:
                group.create_task(runner.lead())

    await _keep_running(client.rpc, config, programs.manager_command, drive_storage)


async def _keep_running(
    rpc: Rpc,
    config: Config,
    command: Callable[[Config, int], Command],
    while_leading: Callable[[], Awaitable[None]] | None = None,
) -> None:
    """Starts the program again whenever it ends, as a kubelet does with a static pod: it ends when it loses its Lease.

    Raises HaltError if it ends before it has accepted its options, since it would do that again."""

    async def lead(output: _Output) -> None:
        await output.leads.wait()
        if while_leading is not None:
            await while_leading()

    host, sigterm = rpc.host, Sigterm(rpc)
    failures = early_losses = 0
    while True:
        load = machine_load() if config.program == "kube-controller-manager" else 0.0  # a scheduler's start is light
        lease = programs.lease_seconds(config.timing, load, early_losses)
        host.note("program-starts", {"program": config.program, "lease": lease})
        output, began = _Output(host, partial(programs.read_klog, config.program)), host.clock.monotonic()
        host.note("role", {"name": config.program, "role": "standby"})
        async with asyncio.TaskGroup() as group:
            leading = group.create_task(lead(output))
            status = await run_program(host, config, command(config, lease), output.take, sigterm)
            leading.cancel()
        how = output.describe_end(config.program, status)
        if not output.started and status >= 0:
            raise HaltError(how)
        host.note("program-ended", {"how": how})
        failures = 1 if host.clock.monotonic() - began > STEADY_SECONDS else failures + 1
        early_losses = early_losses + 1 if host.clock.monotonic() - output.leads_since < EARLY_SECONDS else 0
        await asyncio.sleep(RESTARTS.delay(failures))
