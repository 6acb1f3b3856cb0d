"""`python -m tests.proc.mac_idle_cpu [SECONDS]`: compares idle CPU with and without the traits of a Mac.

Two clusters run at the same time, so that other work disturbs both alike. It is a measurement and no test.
"""

import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import psutil

from tests.lanes import ROOT
from tests.mac import imitating

SETTLING_SECONDS = 10


def start(stack: ExitStack, environment: dict[str, str]) -> list[psutil.Process]:
    """Starts a cluster that ends with the stack, and returns its processes."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory())).resolve()

    def capstan(*words: str, check: bool) -> None:
        command = [sys.executable, str(ROOT / "launch.py"), *words]
        subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.DEVNULL, check=check)

    stack.callback(capstan, "down", "--wipe", check=False)
    capstan("up", check=True)
    home = str(folder / ".capstan/dev")
    return [process for process in psutil.process_iter(["cmdline"]) if home in (process.info["cmdline"] or ())]


def cpu_seconds(processes: list[psutil.Process]) -> float:
    return sum(sum(process.cpu_times()[:2]) for process in processes)


def main(seconds: float) -> None:
    with ExitStack() as stack:
        clusters = {"without traits": start(stack, imitating(traits=())), "with all traits": start(stack, imitating())}
        time.sleep(SETTLING_SECONDS)
        before = {name: cpu_seconds(processes) for name, processes in clusters.items()}
        time.sleep(seconds)
        used = {name: cpu_seconds(processes) - before[name] for name, processes in clusters.items()}
    for name, processes in clusters.items():
        print(f"{name}: {len(processes)} processes use {100 * used[name] / seconds:.1f} % of a core")
    print(f"ratio: {used['with all traits'] / used['without traits']:.2f}")


if __name__ == "__main__":
    main(float(sys.argv[1]) if sys.argv[1:] else 60.0)
