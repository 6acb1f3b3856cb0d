"""The parts of an apiserver that forwarding and aggregation use. They cannot import `component`, which imports them."""

from typing import TYPE_CHECKING, Protocol

from cluster.apiserver.admission.controller import AdmissionController
from cluster.apiserver.config import Config
from cluster.apiserver.offload import Offload
from cluster.apiserver.outbound.messages import Send
from cluster.apiserver.registry.reads import ReadVerbs
from cluster.apiserver.registry.writes import WriteVerbs
from cluster.apiserver.storage.broadcaster import WatchBroadcaster
from cluster.apiserver.storage.cacher import Cacher
from cluster.world.host import Host

if TYPE_CHECKING:
    from cluster.apiserver.auth.authenticator import Authenticator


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
