"""This shell reports nodes and pods to a student's scheduler, and asks for its decisions."""

from random import Random

from capstan.course.labs.shells import Object, Shell


class SchedulerShell(Shell):
    def boot(self, seed: int) -> None:
        self._scheduler = self.load("scheduler").Scheduler(Random(seed))

    def node(self, old: Object | None, new: Object | None) -> None:
        self._scheduler.node(old, new)

    def pod(self, old: Object | None, new: Object | None) -> None:
        self._scheduler.pod(old, new)

    def schedule(self, pod: Object) -> str | None:
        node: str | None = self._scheduler.schedule(pod)
        if node:
            self._scheduler.assume(pod, node)
        return node

    def forget(self, pod: Object) -> None:
        self._scheduler.forget(pod)
