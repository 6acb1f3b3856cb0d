"""The program of a pod that an apiserver calls: a web server on port 80, and on 443 a webhook and an aggregated API."""

import http.server
import json
import os
import socketserver
import ssl
import tempfile
import threading

API = "/apis/toys.example.com/v1"
RESOURCES = [{"name": "balls", "singularName": "ball", "kind": "Ball", "namespaced": True, "verbs": ["get", "list"]}]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path.startswith("/review"):
            review = json.loads(body)
            request = review.pop("request")
            message = json.dumps({"client": self.client_address, "object": request["object"]})
            self.answer({**review, "response": {"uid": request["uid"], "status": {"message": message}}})
        elif self.path == API:
            self.answer({"kind": "APIResourceList", "resources": RESOURCES})
        elif protocol := self.headers["Upgrade"]:
            self.wfile.write(f"HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: {protocol}\r\n\r\nhello\n".encode())
            while data := self.rfile.read1():
                self.wfile.write(data.upper())
        elif self.path == "/raw":
            self.wfile.write(body)
            self.close_connection = True
        elif "watch=" in self.path:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\nfirst\n")
            self.rfile.read()
        else:
            certificate = isinstance(self.request, ssl.SSLSocket) and self.request.getpeercert()
            seen = {"line": self.requestline, "body": body.decode(), "headers": self.headers.items()}
            self.answer({**seen, "client": self.client_address[0], "subject": certificate and certificate["subject"]})

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = serve

    def answer(self, document):
        body = json.dumps(document).encode()
        head = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(body)
        self.wfile.write(head + body * (self.command != "HEAD"))


if __name__ == "__main__":
    pem = tempfile.NamedTemporaryFile(buffering=0)
    pem.write(os.environ["PEM"].encode())
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(pem.name)
    tls.load_verify_locations(cadata=os.environ["FRONT_PROXY_CA"])
    tls.verify_mode = ssl.CERT_OPTIONAL
    socketserver.TCPServer.allow_reuse_address = True
    secure, plain = (socketserver.ThreadingTCPServer(("", port), Handler) for port in (443, 80))
    secure.socket = tls.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=secure.serve_forever).start()
    plain.serve_forever()
