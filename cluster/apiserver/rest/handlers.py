"""Requests over HTTPS: how the pipeline reads them, and the answers of its handlers as HTTP has them.

Without sockets: `server.py` hands requests in and writes answers out, tests do the same in the simulator.

There is one handler and no router, because all of Kubernetes' URLs have one of three shapes over a table of kinds.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, key_of, timestamp
from cluster.api.validation.warnings import DEPRECATED_KINDS, ORPHANED_PODS, warnings_about
from cluster.api.wire.empty_values import without_empty
from cluster.api.wire.zero_values import as_answer_to_write
from cluster.apiserver import errors
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.audit.policy import AuditRecord
from cluster.apiserver.auth.attributes import Attributes
from cluster.apiserver.auth.authentication import bearer_token, strip_bearer_protocol
from cluster.apiserver.auth.authorization import authorize
from cluster.apiserver.call import Call
from cluster.apiserver.flowcontrol import width_of_list
from cluster.apiserver.pipeline import ExternalRequest
from cluster.apiserver.registry.decoder import as_decoding_error
from cluster.apiserver.registry.reads import parse_selection
from cluster.apiserver.registry.strategy import CREATED_BY_UPDATE
from cluster.apiserver.rest import requests, review_envelope, reviews
from cluster.apiserver.rest import status as rest_status
from cluster.apiserver.rest.discovery import KindCatalog
from cluster.apiserver.rest.forwarding.aggregated import AggregatedRequest
from cluster.apiserver.rest.forwarding.proxy import ProxyRequest
from cluster.apiserver.rest.forwarding.proxy_targets import parse_proxy_path
from cluster.apiserver.rest.http_messages import (
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
    audit_record,
    error_response,
    warning_headers,
)
from cluster.apiserver.rest.nonresource import HEALTH_PATHS, NonResourceHandler, asks_for_store_check
from cluster.apiserver.rest.options import check_write_options
from cluster.apiserver.rest.request_attributes import CONNECT_SUBRESOURCES, attributes_of
from cluster.apiserver.rest.request_info import (
    NOT_FOUND_MESSAGE,
    MetricsInfo,
    NonResourceInfo,
    RequestInfo,
    ResourceInfo,
    ReviewInfo,
    parse_path,
)
from cluster.apiserver.rest.requests import DEFAULT_TIMEOUT, ResourceOperation
from cluster.apiserver.rest.serialization import bodies, negotiation, responses
from cluster.apiserver.rest.serialization.negotiation import JSON, MediaTypeOptions
from cluster.apiserver.rest.serialization.responses import INCLUDE_OBJECT_POLICIES
from cluster.apiserver.rest.streaming import dispatch
from cluster.apiserver.rest.streaming.watch import serve_watch
from cluster.apiserver.storage.watch_cache import VersionedObject
from cluster.base.errors import StatusError
from cluster.config.addresses import host_at

if TYPE_CHECKING:
    from cluster.apiserver.component import Apiserver


MAX_FIELD_MANAGER_LENGTH = 128
"""Letters of a field manager's name."""
MAX_LIST_ITEMS = 50_000
"""Objects of one list; a client that wants more reads pages."""
OBJECT_ON_DELETE = ("Pod", "Service", "ServiceAccount", "PersistentVolume", "PersistentVolumeClaim", "PodTemplate",
                    "ResourceQuota", "StorageClass", "VolumeAttachment", "CSINode", "CSIDriver", "DeviceClass",
                    "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice", "VolumeAttributesClass")  # fmt: skip
"""Kinds of which a DELETE answers the object even when it is gone."""
_OF_A_KIND = (ResourceInfo, ReviewInfo, MetricsInfo)
_WITHOUT_TABLE = ("binding", "eviction", "token")
_MAX_KEPT_BYTES = 4 << 10
_WITH_BODY = (ResourceInfo, ReviewInfo)


class Handlers:
    """The HTTPS API of one apiserver."""

    def __init__(self, server: Apiserver, address: str) -> None:
        """`address`: "127.77.0.1:6443", as discovery names it to clients."""
        self._server = server
        self.catalog = KindCatalog(server.custom_kinds)
        self.nonresource = NonResourceHandler(self.catalog, address, server.readiness_checks, server.auth)
        self.nonresource.remote_apis = server.aggregator.remote_apis

    def knows_sender(self, headers: Mapping[str, str]) -> bool:
        """Tells whether a request has a valid token, or needs none. It does not wait for a token that is very new."""
        auth = self._server.auth
        if auth is None:
            return True
        token = bearer_token(headers)
        return bool(token) and auth.has_audience(token, auth.access.issuer)

    async def handle(self, http: HttpRequest) -> HttpAnswer:
        """Never raises StatusError: that is a Status."""
        request: RestRequest | ProxyRequest | AggregatedRequest
        if "/proxy" in http.path and (proxied := parse_proxy_path(http.path)):
            request = ProxyRequest(self._server, http, proxied)
        elif api_service := self._server.aggregator.api_service_for(http.path):
            request = AggregatedRequest(self._server, http, api_service, self._server.aggregator)
        else:
            request = RestRequest(self._server, self, http)
        answer: HttpAnswer
        try:
            answer = await self._server.pipeline.serve(request)
        except StatusError as error:
            answer = error_response(error)
            if not isinstance(request, RestRequest):
                request.discard()
            if request.warnings:
                answer.headers = {**answer.headers, **warning_headers(request.warnings)}
        if isinstance(answer, HttpResponse) and request.audit.id:
            answer.headers = {**answer.headers, "Audit-Id": request.audit.id}
        return answer


class RestRequest(ExternalRequest[HttpAnswer]):
    """One HTTP request. The path says what it is for: an object or a collection, metrics, a review, or a document about
    the API."""

    _info: RequestInfo | None = None
    _attributes: Attributes | None = None
    _media: MediaTypeOptions
    _include: str
    """Query parameter includeObject: how much of each object a Table has."""
    _operation: ResourceOperation
    _body: Any = None
    _duplicates: dict[str, str] | None = None
    warnings: Sequence[str] = ()
    """The warnings so far, which an error has too."""

    def __init__(self, server: Apiserver, handlers: Handlers, http: HttpRequest) -> None:
        self._server = server
        self._handlers = handlers
        self._http = http
        self.user = http.user
        self.headers = http.headers

    # ── steps of the pipeline ────────────────────────────────────────────────────────────────────────────────

    async def authenticate(self) -> None:
        """NotFound for a path that is not served."""
        http, auth = self._http, self._server.auth
        self._info = http.request_info = parse_path(http.path, self._handlers.catalog)
        if auth is not None:
            self.user = await auth.authenticate(http.headers, http.user, DEFAULT_TIMEOUT)
            self.headers = strip_bearer_protocol(http.headers)

    def describe(self) -> AuditRecord:
        version = self._info.kind.version if isinstance(self._info, _OF_A_KIND) else ""
        return audit_record(self._http, self.user, self.attributes, version)

    def seats(self) -> int:
        """A list takes as many seats as it is long."""
        info, http = self._info, self._http
        if isinstance(info, NonResourceInfo) and http.path.startswith(HEALTH_PATHS):
            return 0
        if isinstance(info, ResourceInfo) and not info.name and http.method == "GET":
            return width_of_list(self._server.reads.count(info.kind))
        return 1

    def attributes(self) -> Attributes:
        if self._attributes is None:
            http, info = self._http, self._info or NonResourceInfo(self._http.path)
            self._attributes = attributes_of(http.method, info, http.path, http.query)
        return self._attributes

    async def parse_body(self) -> None:
        http = self._http
        if http.method in ("POST", "PUT", "PATCH", "DELETE") and isinstance(self._info, _WITH_BODY):
            run, content_type = self._server.offload.run, http.headers.get("content-type", "")
            is_patch = negotiation.media_type_of(content_type) in negotiation.PATCH_TYPES
            if is_patch and http.body and http.method != "PATCH":
                raise negotiation.unsupported_media_type(content_type, (JSON, negotiation.YAML))
            self._body = await run(len(http.body), bodies.decode_body, http.body, content_type)
            if http.query.get("fieldValidation") in ("Strict", "Warn"):
                self._duplicates = await run(
                    len(http.body), bodies.repeated_fields, http.body, content_type, self._body
                )

    def decode(self) -> Call | None:
        info, http = self._info, self._http
        if isinstance(info, _OF_A_KIND):
            has_table = (
                info.subresource not in _WITHOUT_TABLE if type(info) is ResourceInfo else type(info) is MetricsInfo
            )
            self._media = negotiation.negotiate_media_type(http.headers.get("accept", ""), has_table)
        match info:
            case ResourceInfo():
                self._operation = self._decode_operation(info)
            case MetricsInfo():
                if http.method not in ("GET", "HEAD"):
                    raise StatusError("MethodNotAllowed", requests.NOT_ALLOWED)
                self._operation = ResourceOperation("get" if info.name else "list")
            case _:
                return None
        deadline = asyncio.get_running_loop().time() + requests.parse_timeout(http.query.get("timeout", ""))
        return Call(
            Arguments(self._operation.args),
            deadline,
            user=self.user,
            annotations=self.audit.annotations,
            verb=self._operation.verb,
            client=host_at(http.client_address) or self.user.name,
            size=len(http.body),
            agent=http.headers.get("user-agent", ""),
        )

    def _decode_operation(self, info: ResourceInfo) -> ResourceOperation:
        http, content_type = self._http, self._http.headers.get("content-type", "")
        operation = requests.parse_operation(http.method, info, http.query, self._body, content_type)
        self.audit.set_request_object(self._body)
        if operation.verb in CONNECT_SUBRESOURCES:
            operation.args["options"] = dispatch.connect_options(operation.verb, self._stream_request())
        if "fieldManager" in operation.args:
            operation.args["fieldManager"] = operation.args["fieldManager"] or self._field_manager()
            if self._duplicates:
                operation.args["duplicates"] = list(self._duplicates)
                operation.args["duplicatesAfter"] = list(self._duplicates.values())
        self._include = http.query.get("includeObject") or "Metadata"
        if self._include not in INCLUDE_OBJECT_POLICIES and self._media.transform == negotiation.TABLE:
            raise errors.bad_request(f"unrecognized includeObject value: {self._include!r}")
        return operation

    def _field_manager(self) -> str:
        agent = self._http.headers.get("user-agent", "").partition("/")[0][:MAX_FIELD_MANAGER_LENGTH]
        return self._http.query.get("fieldManager") or agent or "unknown"

    @property
    def kind(self) -> str:
        assert isinstance(self._info, _OF_A_KIND)
        return self._info.kind.kind

    async def handle(self, call: Call | None) -> HttpAnswer:
        info = self._info
        if isinstance(info, NonResourceInfo):
            if asks_for_store_check(info.name, self._http):
                await self._server.check_store()
            return self._handlers.nonresource.handle(info, self._http)
        if isinstance(info, ReviewInfo):
            return await self._review(info)
        assert call is not None
        if isinstance(info, MetricsInfo):
            return await self._metrics(info)
        assert isinstance(info, ResourceInfo)
        self.warnings = call.warnings
        if info.kind.key in DEPRECATED_KINDS:
            call.warn([DEPRECATED_KINDS[info.kind.key]])
        elif info.kind.model is not None and info.kind.model.warning:
            call.warn([info.kind.model.warning])
        answer: HttpAnswer
        if call.verb == "get" and info.kind.model is None:
            answer = await self._get(info.kind, call)
        else:
            answer = await self._resource(info, call)
        if call.warnings and isinstance(answer, HttpResponse):
            answer.headers = warning_headers(call.warnings)
        return answer

    async def _resource(self, info: ResourceInfo, call: Call) -> HttpAnswer:
        if call.verb == "watch":
            return self._watch(info.kind)
        if call.verb in dispatch.STREAM_SUBRESOURCES:
            return await self._connect(call)
        if call.verb == "list":
            return await self._list(info.kind, call)
        handler = self._server.handlers_for(info.kind).get(call.verb)
        if handler is None:
            raise StatusError("NotFound", NOT_FOUND_MESSAGE)
        if call.verb == "update" and info.kind.key in CREATED_BY_UPDATE:
            handler = self._update_or_create
        try:
            answer = await handler(info.kind, call)
        except StatusError as error:
            raise as_decoding_error(info.kind, error, call.args.any("patch")) from None
        self.audit.set_response_object(answer)
        if call.verb.startswith(("create", "update", "patch")):
            call.warn(warnings_about(info.kind.key, answer, info.subresource, call.replaced))
        elif call.verb.startswith("delete") and info.kind.key == "Job" and call.args.flag("orphansByDefault"):
            call.warn([ORPHANED_PODS])
        now = self._server.host.clock.now()
        if call.verb == "create" and (stored := self._cached(info.kind, call, answer)) is not None:
            return self._response(201, responses.stored_body(info.kind, self._media, stored, now, self._include))
        return await self._server.offload.run(call.size, self._object_response, info.kind, call, answer, now)

    def status_of(self, answer: HttpAnswer) -> int:
        return answer.status if isinstance(answer, HttpResponse) else 0

    # ── objects ──────────────────────────────────────────────────────────────────────────────────────────────

    async def _get(self, kind: Kind, call: Call) -> HttpResponse:
        """An object as it is kept: its bytes are made once for all that read it."""
        stored = await self._server.reads.get_from_fresh_cache(kind, call)
        if self.audit.logs_response():  # else the object need not be decoded
            self.audit.set_response_object(stored.obj)
        media = self._media
        now = self._server.host.clock.now() if media.transform else 0.0  # only a table shows ages
        if media.media_type != negotiation.YAML:  # JSON is quick, and is kept
            return HttpResponse(200, responses.stored_body(kind, media, stored, now, self._include), media.media_type)
        body = await self._server.offload.run(
            stored.size, responses.object_body, kind, media, stored.obj, now, self._include
        )
        return self._response(200, body)

    def _cached(self, kind: Kind, call: Call, created: Object) -> VersionedObject | None:
        """Returns a small new object from the cache, if it has arrived there. Its JSON then serves its readers too."""
        if call.size > _MAX_KEPT_BYTES or kind.custom or kind.key == "CustomResourceDefinition":
            return None
        stored = self._server.cache.get(kind.key, key_of(created))
        is_same = stored is not None and str(stored.revision) == created["metadata"].get("resourceVersion")
        return stored if is_same else None

    async def _update_or_create(self, kind: Kind, call: Call) -> Object:
        """A body with a uid or resourceVersion was read from an object that is gone, and does not bring it back."""
        try:
            return await self._server.verbs.update(kind, call)
        except StatusError as error:
            meta = call.args.any("object")["metadata"]
            if error.reason != "NotFound" or meta.get("uid") or meta.get("resourceVersion"):
                raise
        authorize(self.user, self.attributes()._replace(verb="create"), self._server.pipeline.authorizers)
        call.created = True
        return await self._server.verbs.create(kind, call)

    async def _list(self, kind: Kind, call: Call) -> HttpResponse:
        if self._media.transform == negotiation.PARTIAL_METADATA:
            raise StatusError("NotAcceptable", f"this is a list: ask for {negotiation.PARTIAL_METADATA_LIST}")
        page = await self._server.reads.page(kind, call)
        if len(page.items) > MAX_LIST_ITEMS:
            text = (
                f"the list has {len(page.items)} objects, more than {MAX_LIST_ITEMS}: ask for pages of it (limit=500)"
            )
            raise StatusError("TooLarge", text)
        if (chunks := responses.list_chunks(kind, self._media, page)) is not None:
            return HttpResponse(200, b"", self._media.content_type, chunks=chunks)
        now = self._server.host.clock.now()
        return self._response(200, responses.list_body(kind, self._media, page, now, self._include))

    def _object_response(self, kind: Kind, call: Call, answer: Any, now: float) -> HttpResponse:
        if call.verb == "delete-collection":
            items = [responses.list_item(kind, item) for item in answer["items"]]
            answer = {"kind": kind.list_kind, "apiVersion": kind.api_version, **answer, "items": items}
        elif call.verb == "delete" and kind.kind not in OBJECT_ON_DELETE and not is_terminating(answer):
            answer = rest_status.success_status(kind, answer)
        elif call.verb in ("bind", "evict"):
            answer = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}
        elif call.verb.endswith("-scale"):
            answer = without_empty(answer)
        elif call.verb == "delete" and call.args.flag("mayAnswerAccepted") and is_terminating(answer):
            return self._response(202, responses.object_body(kind, self._media, answer, now, self._include))
        elif call.verb.startswith(("create", "update", "patch")) and not self._media.transform:
            answer = as_answer_to_write(answer)
        body = responses.object_body(kind, self._media, answer, now, self._include)
        return self._response(201 if call.created else self._operation.status, body)

    def _response(self, status: int, body: bytes) -> HttpResponse:
        return HttpResponse(status, body, self._media.media_type)

    # ── streams ──────────────────────────────────────────────────────────────────────────────────────────────

    def _watch(self, kind: Kind) -> StreamingResponse:
        args = Arguments(self._operation.args)
        parse_selection(kind, args)  # refused now, before the response has begun with 200
        args.revision()
        self._server.cacher.require_initialized()
        how = (self._media, self._include)

        async def run(write: Callable[[bytes], None]) -> None:
            await serve_watch(self._server, kind, self._operation, how, self.user.name, write)

        protocol = self._stream_request().websocket_protocol()
        counted = self._server.pipeline.count_watch(self.user, self.audit.track_stream(run))
        return StreamingResponse(JSON, counted, protocol)

    async def _connect(self, call: Call) -> HttpAnswer:
        """log, exec, attach and port-forward: carried on by the kubelet that has the pod."""
        server, kind = self._server, KINDS["Pod"]
        pod = await server.reads.get(kind, call)
        if call.verb in CONNECT_SUBRESOURCES:
            await server.verbs.connect(kind, call.verb, pod, call)
        request = self._stream_request()
        timing = server.config.timing
        if request.is_spdy():
            # kubectl falls back to SPDY after a failed dial, and prints only this second error.
            await self._dial_kubelet(pod, call, timing.request_timeout)
        dial = partial(self._dial_kubelet, pod, call, timing.kubelet_dial_timeout)
        stream = await dispatch.open_stream(call.verb, server.rpc, pod, request, dial)
        if isinstance(stream, StreamingResponse):
            stream = replace(stream, protocol=request.websocket_protocol())
        run: Callable[..., Awaitable[None]] = stream.run
        return replace(stream, run=self.audit.track_stream(run))

    async def _dial_kubelet(self, pod: Object, call: Call, timeout: float) -> None:
        """Raises NotFound if the pod's Node is deleted, since Kubernetes has the kubelet's address from there."""
        server, node = self._server, pod["spec"].get("nodeName")
        if node:
            await server.reads.get_from_fresh_cache(KINDS["Node"], Call(Arguments({"name": node}), call.deadline))
            await dispatch.dial(server.rpc, pod, timeout)

    def _stream_request(self) -> dispatch.StreamRequest:
        return dispatch.StreamRequest(self._http.query, self._http.query_values, self.headers)

    # ── reviews and metrics ──────────────────────────────────────────────────────────────────────────────────

    async def _review(self, info: ReviewInfo) -> HttpResponse:
        http, auth, authorizers = self._http, self._server.auth, self._server.pipeline.authorizers
        if http.method != "POST":
            raise StatusError("MethodNotAllowed", requests.NOT_ALLOWED)
        check_write_options(http.method, http.query)
        validation = http.query.get("fieldValidation", "")
        body, self.warnings = await self._server.offload.run(
            len(http.body), review_envelope.decode, info, self._body, validation, list(self._duplicates or ())
        )
        found = await reviews.answer_review(info, body, self.user, auth, authorizers, DEFAULT_TIMEOUT)
        now = timestamp(self._server.host.clock.now())
        found = review_envelope.with_metadata(found, body, self._field_manager(), now)
        response = self._response(201, responses.encode_document(self._media, found))
        if self.warnings:
            response.headers = warning_headers(self.warnings)
        return response

    async def _metrics(self, info: MetricsInfo) -> HttpResponse:
        api, resource = self._server.metrics_api, info.kind.kind.removesuffix("Metrics")
        if info.name:
            found = await api.get_metrics(resource, info.namespace, info.name)
        else:
            found = await api.list_metrics(resource, info.namespace, self._http.query.get("labelSelector", ""))
            found["items"] = [{**item, "apiVersion": info.kind.api_version} for item in found["items"]]
        found = {**found, "apiVersion": info.kind.api_version}
        return self._response(200, responses.encode_document(self._media, found))


def is_terminating(obj: Object) -> bool:
    """Is an object that was deleted still there, until its finalizers are gone or its grace period is over?"""
    meta = obj.get("metadata") or {}
    held = meta.get("finalizers") or (obj.get("spec") or {}).get("finalizers")
    return bool(meta.get("deletionTimestamp")) and bool(held or meta.get("deletionGracePeriodSeconds"))
