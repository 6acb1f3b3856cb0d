"""This pytest plugin ends a process whose test has outlasted its `timeout`, and prints the stacks of its threads.

Code under test can swallow the exception of pytest-timeout, but it cannot stop `faulthandler`. pytest's own
`faulthandler_timeout` starts and joins a thread for each test, and ignores a test's marker. Here one thread serves all
the tests that begin within SLACK seconds.
"""

import faulthandler
import math
import os
import sys
import time  # noqa: TID251  # the limit only ends tests that hang

import pytest

SLACK = 60.0
"""A test is ended at least so many seconds after its timeout, and at most twice as many."""


class Watchdog:
    def __init__(self, stderr):
        self._stderr = stderr
        self._deadline = -math.inf

    @pytest.hookimpl(tryfirst=True)
    def pytest_timeout_set_timer(self, settings):
        earliest = time.monotonic() + settings.timeout + SLACK
        if not earliest <= self._deadline <= earliest + SLACK:
            self._deadline = earliest + SLACK
            faulthandler.dump_traceback_later(settings.timeout + 2 * SLACK, file=self._stderr, exit=True)

    def pytest_exception_interact(self):
        """pytest cancels the thread whenever a test fails, so the next test needs another."""
        self._deadline = -math.inf

    def pytest_enter_pdb(self):
        """pytest cancels the thread here too."""
        self._deadline = -math.inf

    def pytest_unconfigure(self):
        faulthandler.cancel_dump_traceback_later()
        os.close(self._stderr)


def pytest_configure(config):
    # While a test runs, the descriptor 2 leads into pytest's capture.
    config.pluginmanager.register(Watchdog(os.dup(sys.__stderr__.fileno())))
