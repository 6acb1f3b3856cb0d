"""The message bus: envelopes as msgpack, requests and streams in both worlds, and the sockets in `zeromq`."""
