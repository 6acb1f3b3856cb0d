"""The tier `api` of the shop looks the price up in `db`."""

import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen


class Price(BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            price = int(urlopen(os.getenv("DB", "http://db:8080") + "/tea", timeout=2).read())
        except OSError as error:
            print("cannot ask the db:", error, flush=True)
            return self.send_error(503)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%d" % price)

    def log_message(self, *_):
        pass  # only errors go into the log


ThreadingHTTPServer.handle_error = lambda *_: None  # a caller that has given up is no error
ThreadingHTTPServer(("", 8080), Price).serve_forever()
