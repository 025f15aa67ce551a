"""Stores an order for each request, and responds with its version and the number of orders."""
import contextlib
import http.server
import os

import psycopg2

VERSION = int(os.environ["VERSION"])


class Orders(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with contextlib.closing(psycopg2.connect("")) as database, database, database.cursor() as cursor:
            cursor.execute("insert into orders default values; select count(*) from orders")
            (count,) = cursor.fetchone()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%d %d" % (VERSION, count))


http.server.ThreadingHTTPServer(("", 8000), Orders).serve_forever()
