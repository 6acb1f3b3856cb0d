"""Reads the details of a user's write from its HTTP request, which `time save` needs to repeat it."""

from contextlib import suppress

from capstan.simulation.writes import Write
from cluster.apiserver.rest.http_messages import HttpRequest
from cluster.apiserver.rest.serialization import negotiation
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.base.errors import StatusError


def with_http(write: Write, http: HttpRequest, status: int) -> Write:
    content_type, sent = http.headers.get("content-type", ""), None
    if write.verb in ("patch", "delete"):
        with suppress(StatusError):
            sent = decode_body(http.body, content_type)
    if write.verb == "delete":
        sent = {**http.query, **(sent or {})}
    patch_type = negotiation.PATCH_TYPES.get(negotiation.media_type_of(content_type), "")
    command = http.headers.get("kubectl-command", "")
    return write._replace(sent=sent, patch_type=patch_type, command=command, created=status == 201)
