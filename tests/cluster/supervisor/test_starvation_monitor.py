"""The supervisor's samples reach the hosts through the shared page, and `why` through its reasons."""

import os
import socket
from pathlib import Path

import pytest

from cluster.bus.zeromq.network_state import NetworkState, VersionPage
from cluster.proc.journal import Journal
from cluster.proc.reason_files import ReasonFile, read_latest
from cluster.supervisor import starvation_monitor
from cluster.supervisor.event_log import EventLog
from cluster.supervisor.os_process import CoreTimes, core_times


def test_hosts_see_a_starvation_while_it_lasts_and_the_reasons_keep_it(tmp_path: Path, monkeypatch) -> None:
    now, times = 0.0, {1: CoreTimes(0.1, 0.1), 2: CoreTimes(9.0, 1.0)}
    monkeypatch.setattr(starvation_monitor, "core_times", times.get)
    (tmp_path / "page").write_bytes(bytes(4096))
    journal = Journal(tmp_path / "journal", reasons=ReasonFile(tmp_path / "supervisor"))
    events = EventLog(lambda: now, 1, journal)
    monitor = starvation_monitor.StarvationMonitor(lambda: (1, 2), VersionPage(tmp_path / "page"), events, lambda: now)
    with socket.socket(socket.AF_UNIX) as control:
        host = NetworkState(control, lambda: None)
        host.cell = VersionPage(tmp_path / "page").cell
        seen = []
        for waited in (0.1, 1.1, 1.1, 1.1):
            now += 1
            times[1] = CoreTimes(0.1 * now, waited)
            monitor.sample()
            times.pop(2, None)  # a process that ends must not take its sums with it
            seen.append(host.is_starved())
    journal.close()
    assert seen == [False, True, True, False]
    assert monitor.last_starved == 3
    notes = read_latest(tmp_path, ["supervisor"], 10_000).records
    assert [(note[0], *note[5].values()) for note in notes] == [(2, 1, 10, True, 0), (4, 2, 10, False, 0)]


def test_the_kernel_has_the_times_of_a_process_that_lives() -> None:
    if not Path("/proc/self/schedstat").exists():
        pytest.skip("this kernel has no scheduler statistics")
    assert core_times(os.getpid()).ran > 0
    assert core_times(0) is None
