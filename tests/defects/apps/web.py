"""The HTTP server and client that the applications share. Python's own take much more CPU to import."""
import os
import signal
import socket
import sys
import threading
import time


def has(defect):
    """Whether this defect is planted. An application with DEFECT=none is the healthy twin."""
    return os.environ.get("DEFECT") == defect


def address_of(text):
    host, port = text.removeprefix("http://").split(":")
    return host.encode(), int(port)


def call(address, path, timeout=1, method="GET", rest="\r\n"):
    """Returns the status and the body. The status is 0 without a complete response. `rest` follows the Host header."""
    try:
        with socket.socket() as connection:
            connection.settimeout(timeout)
            connection.connect(address)
            connection.sendall(f"{method} {path} HTTP/1.0\r\nHost: localhost\r\n{rest}".encode())
            head, _, body = connection.makefile("rb").read().decode().partition("\r\n\r\n")
    except OSError:
        return 0, ""
    return (int(head.split()[1]), body) if f"content-length: {len(body)}" in head.lower().splitlines() else (0, "")


def respond(connection, handle):
    try:
        with connection, connection.makefile("rb") as lines:
            path = lines.readline().split()[1].decode()
            while lines.readline().strip():
                pass
            status, body = (200, "ok") if path == "/health" else handle(*filter(None, path.split("/")))
            connection.sendall(f"HTTP/1.0 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    except (OSError, IndexError):
        pass


def serve(handle):
    """Calls handle() with the segments of each request's path, until SIGTERM."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN if has("ignores-sigterm") else lambda *_: sys.exit(0))
    threading.stack_size(128 << 10)
    listener = socket.create_server((os.environ["HOST"], int(os.environ["PORT"])))
    while True:
        try:
            threading.Thread(target=respond, args=(listener.accept()[0], handle), daemon=True).start()
        except OSError:
            if has("stops-accepting"):
                signal.pause()
            time.sleep(0.1)
