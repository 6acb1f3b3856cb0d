"""The parts of an apiserver that forwarding and aggregation use. They cannot import `component`, which imports them."""

from typing import TYPE_CHECKING, Protocol

from cluster._kubernetes.apiserver.admission.controller import AdmissionController
from cluster._kubernetes.apiserver.config import Config
from cluster._kubernetes.apiserver.offload import Offload
from cluster._kubernetes.apiserver.outbound.messages import Send
from cluster._kubernetes.apiserver.registry.reads import ReadVerbs
from cluster._kubernetes.apiserver.registry.writes import WriteVerbs
from cluster._kubernetes.apiserver.storage.broadcaster import WatchBroadcaster
from cluster._kubernetes.apiserver.storage.cacher import Cacher
from cluster._world.host import Host

if TYPE_CHECKING:
    from cluster._kubernetes.apiserver.auth.authenticator import Authenticator


class ServerParts(Protocol):
    host: Host
    config: Config
    auth: Authenticator | None
    admission: AdmissionController
    reads: ReadVerbs
    verbs: WriteVerbs
    cacher: Cacher
    broadcaster: WatchBroadcaster
    offload: Offload
    send: Send

    async def wait_until_ready(self) -> None: ...
