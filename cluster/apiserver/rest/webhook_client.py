"""Posts to webhooks over HTTPS."""

import asyncio
from typing import Any
from urllib.parse import quote, urlsplit

import orjson

from cluster.apiserver.outbound.backends import DEADLINE_EXCEEDED, Backend, CallFailed, Tls
from cluster.apiserver.outbound.messages import Request, read_json
from cluster.apiserver.outbound.transport import Transport
from cluster.apiserver.outbound.webhook_calls import WebhookEndpoint, post_failed

MAX_RESPONSE_BYTES = 3 << 20
MAX_GROWTH = 4
"""A response may also be this many times as long as its request, since a conversion returns a whole list."""
_HEADERS = (("Content-Type", "application/json"), ("Accept", "application/json"), ("User-Agent", "kube-apiserver"))


class WebhookClient:
    """Calls over `transport`, or over one of its own that is made from the other two arguments."""

    def __init__(self, container_socket: str = "", own_ip: str = "", transport: Transport | None = None) -> None:
        self._transport = transport or Transport(container_socket, own_ip)

    async def call(self, endpoint: WebhookEndpoint, body: Any, seconds: float) -> Any:
        """Returns the decoded response. Raises ValueError, worded as in Kubernetes, if there is none."""
        url, data = urlsplit(endpoint.url), orjson.dumps(body)
        host, port = endpoint.address if endpoint.address[1] else (url.hostname or "", url.port or 443)
        # Only an administrator can register a webhook, and one that is being developed runs outside of the cluster.
        backend = Backend(host, port, Tls(endpoint.name or host, endpoint.ca), confined=False)
        target = quote(url.path or "/", safe="/%:@!$&'()*+,;=") + (url.query and f"?{url.query}")
        request = Request("POST", target, (("Host", endpoint.name or url.netloc), *_HEADERS), data, repeatable=True)
        try:
            async with asyncio.timeout(seconds):
                response = await self._transport.send(backend, request)
                return await read_json(response, max(MAX_RESPONSE_BYTES, MAX_GROWTH * len(data)))
        except TimeoutError:
            raise post_failed(endpoint.url, "timeout", DEADLINE_EXCEEDED) from None
        except CallFailed as error:
            raise post_failed(endpoint.url, error.reason, str(error)) from None

    async def close(self) -> None:
        await self._transport.close()
