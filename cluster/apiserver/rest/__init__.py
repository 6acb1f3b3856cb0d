"""Kubernetes' REST protocol over HTTPS. It translates requests to the verbs that the bus has as well, and decides
nothing that the bus would not decide.

    server, response_writers        sockets, TLS and HTTP; everything else here is tested without them
    simple_connection               the same without aiohttp, for the usual requests and answers (`simple_http`)
    http2/                          the same for clients that choose HTTP/2
    strangers                       the memory for requests whose senders are not known
    handlers                        a request on its way: authentication, flow control, audit, authorization, verb
    request_info, requests          what a path names; the verb and its arguments from method, query and body
    discovery, openapi, nonresource documents about the API, health checks, /metrics
    reviews                         TokenReview, SubjectAccessReview and the like
    serialization/                  bodies and Accept headers; objects, lists, tables and events as bytes
    streaming/                      watch, logs, exec, attach, port-forward
    forwarding/                     the subresource `proxy`, and aggregated APIs
"""
