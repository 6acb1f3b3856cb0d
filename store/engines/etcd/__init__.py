"""Engine `etcd`: the key space is in a real etcd cluster, and this package is a client of etcd's v3 gRPC API.

    protobuf, messages           encode and decode etcd's messages (pure)
    http2                        frames, header blocks and flow control of HTTP/2 (pure)
    channel                      gRPC calls over one HTTP/2 connection, with deadlines
    errors                       etcd's errors as StatusErrors; whether a failed write may have been applied (pure)
    endpoints, transport         addresses of the members; connections, TLS, tokens, partitions
    router                       chooses members, retries reads, and retries writes when that is safe
    client, watch, compaction    the interface of `StoreClient`; periodic compaction

The members are hosts that `cluster.upstream` runs, or those of an etcd that the user runs. The engine needs
the extra `etcd` and real sockets.
"""
