"""The tier `web` of the shop makes a page with a price, which it gets from `api`."""

import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            price = urlopen(os.getenv("API", "http://api:8080"), timeout=2).read()
        except OSError as error:
            print("cannot ask the api:", error, flush=True)
            return self.send_error(502)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"<h1>Tea costs %s</h1>" % price)

    def log_message(self, *_):
        pass  # only errors go into the log


ThreadingHTTPServer.handle_error = lambda *_: None  # a caller that has given up is no error
ThreadingHTTPServer(("", 8080), Page).serve_forever()
