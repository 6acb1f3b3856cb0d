"""Names the user to an aggregated server, and publishes what that server needs in order to believe it."""

import json
from urllib.parse import quote

from cluster.api.meta import Object
from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.outbound.messages import Headers
from cluster.pki.names import FRONT_PROXY_CLIENT

_USER, _UID, _GROUP, _EXTRA = "X-Remote-User", "X-Remote-Uid", "X-Remote-Group", "X-Remote-Extra-"


def identity_headers(user: UserInfo) -> Headers:
    uid = [(_UID, user.uid)] if user.uid else []
    extra = [(_EXTRA + quote(key, safe=""), value) for key, values in user.extra for value in values]
    return [(_USER, user.name), *uid, *((_GROUP, group) for group in user.groups), *extra]


def authentication_config_map(client_ca: str, front_proxy_ca: str) -> Object:
    """Returns the ConfigMap that servers built on k8s.io/apiserver read at their start. Both arguments are PEM."""
    lists = {
        "allowed-names": FRONT_PROXY_CLIENT,
        "username-headers": _USER,
        "uid-headers": _UID,
        "group-headers": _GROUP,
        "extra-headers-prefix": _EXTRA,
    }
    data = {f"requestheader-{name}": json.dumps([value]) for name, value in lists.items()}
    data |= {"client-ca-file": client_ca, "requestheader-client-ca-file": front_proxy_ca}
    metadata = {"name": "extension-apiserver-authentication", "namespace": "kube-system"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}
