"""Counts its visits in PostgreSQL. It speaks the protocol itself, so that it needs no driver."""
import http.server
import os
import socket
import struct


def query(sql: bytes) -> int:
    """Return the number that a statement selects, once it has committed."""
    with socket.create_connection(("db", 5432), timeout=2) as db:
        for kind, body in (b"", b"\0\3\0\0user\0postgres\0\0"), (b"Q", sql + b"\0"), (b"X", b""):
            db.sendall(kind + struct.pack("!I", 4 + len(body)) + body)
        stream = db.makefile("rb")
        replies: dict[bytes, bytes] = {}
        while kind := stream.read(1):
            replies[kind] = stream.read(int.from_bytes(stream.read(4), "big") - 4)
    if b"E" in replies or b"C" not in replies:
        raise ConnectionError(replies.get(b"E"))
    return int(replies[b"D"][6:])


class Visits(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        count = query(b"UPDATE visits SET count = count + 1 RETURNING count")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"visit {count}, served in {os.environ.get('CAIS_ZONE')}\n".encode())


http.server.ThreadingHTTPServer(("", 8000), Visits).serve_forever()
