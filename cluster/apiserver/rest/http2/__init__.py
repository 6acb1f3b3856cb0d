"""HTTP/2, which client-go and curl choose in the TLS handshake. Many requests and watches then share one connection.

connection       the socket: a task for each request, timeouts, and the kinds of answers
session          frames, streams and flow control, without the socket
header_decoder   the compressed headers of requests
messages         from headers to an `HttpRequest`, and from an answer to its headers
"""
