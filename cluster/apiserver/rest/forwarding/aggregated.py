"""Passes the requests for an APIService's group version on to its server, in the name of their users."""

from cluster.api.meta import Object
from cluster.apiserver.aggregation import api_services
from cluster.apiserver.aggregation.aggregator import Aggregator
from cluster.apiserver.aggregation.identity import identity_headers
from cluster.apiserver.auth.attributes import Attributes
from cluster.apiserver.call import Call
from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.outbound.messages import header
from cluster.apiserver.parts import ServerParts
from cluster.apiserver.rest.forwarding.headers import response_headers
from cluster.apiserver.rest.forwarding.request import ForwardedRequest, unavailable
from cluster.apiserver.rest.http_messages import HttpAnswer, HttpRequest
from cluster.apiserver.rest.request_attributes import CONNECT_SUBRESOURCES, attributes_of_any_group
from cluster.apiserver.rest.requests import MAX_TIMEOUT, parse_timeout

_LONG_RUNNING = (*CONNECT_SUBRESOURCES, "log", "proxy")


class AggregatedRequest(ForwardedRequest):
    def __init__(self, server: ServerParts, http: HttpRequest, api_service: Object, aggregator: Aggregator) -> None:
        super().__init__(server, http, api_service["spec"]["version"])
        self._api_service, self._aggregator = api_service, aggregator

    @property
    def kind(self) -> str:
        return self._aggregator.kind_of(self._api_service, self.attributes().resource)

    def attributes(self) -> Attributes:
        return attributes_of_any_group(self._http.method, self._http.path, self._http.query)

    def decode(self) -> Call:
        asked = self._http.query.get("timeout")
        return self._new_call(self.attributes().verb, {}, parse_timeout(asked) if asked else MAX_TIMEOUT)

    async def handle(self, call: Call | None) -> HttpAnswer:
        assert call is not None
        server = self._server
        if why := api_services.why_unavailable(self._api_service):
            raise unavailable(f"service unavailable: {why}")
        try:
            backend = server.host.rng.choice(api_services.backends_of(self._api_service, server.admission.sources))
        except CallFailed as error:
            raise unavailable(f"service unavailable: {error}") from None
        async with self._forwarded(backend, self._http.path, identity_headers(self.user), call) as response:
            if 300 <= response.status < 400 and header(response.headers, "location"):
                # A client would follow it with its credentials (CVE-2022-3172).
                raise CallFailed("malformed", "the server has answered with a redirect, which is not permitted")
            goes_on = call.verb == "watch" or self.attributes().subresource in _LONG_RUNNING
            headers = response_headers(response.status, response.headers)
            return self._relayed(response, headers, deadline=None if goes_on else call.deadline)
