"""What is said of a process of the pool that has crashed."""

import faulthandler
import os
import resource

from capstan.campaign.job import Job
from capstan.campaign.worker_process import WorkerProcess


def crash(arguments):
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    faulthandler.enable()
    os.abort()


def test_the_message_of_a_crash_names_its_cause_and_no_node():
    worker = WorkerProcess(Job(f"{__name__}:crash"), 0)
    worker.wait(60)
    assert f"{worker.name} {worker.kill()}" == "pool process 0 was ended by signal 6: Fatal Python error: Aborted"
