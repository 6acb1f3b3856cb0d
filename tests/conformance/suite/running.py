"""Runs tests on clusters, and keeps a log of each."""

import os
import re
import subprocess
import threading
import time
from collections import deque
from contextlib import suppress

from tests.conformance.suite.clusters import WORKERS
from tests.conformance.suite.verdicts import Verdict, of_e2e

PATIENCE = 1200
"""Seconds after which e2e.test is ended without a verdict. The tests' own timeouts are shorter."""


class Run:
    def __init__(self, cache, directory):
        self._cache = cache
        self._directory = directory
        self.verdicts = {}

    def log(self, entry):
        return self._directory / f"{entry.number}.log"

    def all(self, chosen, shared, others, jobs):
        """Runs `jobs` tests at a time on the cluster `shared`, and serial tests one at a time on each of `others`.

        The shared cluster takes serial tests too, once it has no other ones left."""
        slow_first = sorted(
            chosen, key=lambda each: not re.search(r"\[Slow\]|Probing|CronJob|Scheduler|Taint", each.name)
        )
        serial = deque(each for each in slow_first if each.alone)
        parallel = deque(each for each in slow_first if not each.alone)
        threads = [self._start(serial, kubeconfig) for kubeconfig in others]
        try:
            for thread in [self._start(parallel, shared) for _ in range(jobs)]:
                thread.join()
            for thread in [self._start(serial, shared), *threads]:
                thread.join()
        finally:  # after Ctrl-C no further test may begin
            serial.clear()
            parallel.clear()

    def _start(self, queue, kubeconfig):
        thread = threading.Thread(target=self._work, args=(queue, kubeconfig), daemon=True)
        thread.start()
        return thread

    def _work(self, queue, kubeconfig):
        while entry := _next(queue):
            began = time.monotonic()
            verdict = self.verdicts[entry.number] = self._one(entry, kubeconfig)
            print(
                f"{verdict:10} {entry.number:3} {time.monotonic() - began:4.0f} s  {entry.name}\n", end="", flush=True
            )

    def _one(self, entry, kubeconfig):
        if entry.own:
            failure = entry.own.run(kubeconfig)
            self.log(entry).write_text(failure or "The test passed.\n")
            return Verdict.FAILED if failure else Verdict.PASSED
        if entry.old_name:
            return self._e2e(entry, kubeconfig)
        self.log(entry).write_text("Neither release 1.20 nor tests/conformance/newer has this test.\n")
        return Verdict.NONE

    def _e2e(self, entry, kubeconfig):
        flags = {
            "kubeconfig": kubeconfig,
            "provider": "skeleton",
            "num-nodes": WORKERS,
            "repo-root": self._cache / "source",
            "disable-log-dump": "true",
            "ginkgo.noColor": "true",
            "ginkgo.v": "true",
            "ginkgo.focus": rf"\Q{entry.old_name}\E$",
        }
        command = ["setpriv", "--pdeathsig", "KILL", self._cache / "bin/e2e.test"]
        command += [f"--{name}={value}" for name, value in flags.items()]
        environment = os.environ | {"HOME": str(self._directory), "KUBECONFIG": str(kubeconfig), "GOGC": "400"}
        with self.log(entry).open("w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            try:
                # The suite looks for the files that a kubeconfig names in its working directory.
                ended = subprocess.run(command, cwd=kubeconfig.parent, env=environment, timeout=PATIENCE, **streams)
            except subprocess.TimeoutExpired:
                log.write(f"\nThe test was ended after {PATIENCE} s.\n")
                return Verdict.NONE
        return of_e2e(ended.returncode, self.log(entry).read_text(errors="replace"))


def _next(queue):
    with suppress(IndexError):
        return queue.popleft()
    return None
