"""Counts its visits in Redis."""
import http.server
import os
import socket


class Visits(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        with socket.create_connection(("db", 6379), timeout=2) as redis:
            redis.sendall(b"INCR visits\r\n")
            count = int(redis.makefile().readline().removeprefix(":"))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"visit {count}, served in {os.environ.get('CAIS_ZONE')}\n".encode())


http.server.ThreadingHTTPServer(("", 8000), Visits).serve_forever()
