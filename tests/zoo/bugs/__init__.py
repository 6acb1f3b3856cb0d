"""The planted bugs of every component by name. They belong to the tests and are not installed."""

from collections.abc import Mapping

from tests.zoo.bug import Bug
from tests.zoo.bugs import (
    apiserver,
    controllers,
    federation,
    jobs,
    kubelet,
    proxy,
    replicas,
    scheduler,
    store,
    timers,
    volumes,
)

ALL: Mapping[str, Bug] = {
    **store.BUGS,
    **apiserver.BUGS,
    **controllers.BUGS,
    **timers.BUGS,
    **replicas.BUGS,
    **jobs.BUGS,
    **volumes.BUGS,
    **scheduler.BUGS,
    **kubelet.BUGS,
    **proxy.BUGS,
    **federation.BUGS,
}
