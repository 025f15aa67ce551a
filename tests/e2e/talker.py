"""An echo server that also runs socket operations for a test: a line of Python in, a line of JSON out."""
import errno
import json
import os
import select
import socket
import socketserver
import sys
import threading
import time

kept = {}


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := self.request.recv(1 << 16):
            if data.startswith(b"GET "):
                self.request.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                return
            self.request.sendall(data)


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True
    request_queue_size = 128


def dial(name, host, port, timeout=None):
    """Connect, and return the peer's address. Without a timeout connect() blocks."""
    kept[name] = socket.create_connection((host, port), timeout)
    kept[name].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return kept[name].getpeername()[:2]


def begin(name, host, port):
    """Return the result of a non-blocking connect()."""
    kept[name] = socket.socket()
    kept[name].setblocking(False)
    return errno.errorcode[kept[name].connect_ex((host, port))]


def outcome(name, seconds):
    """Return the outcome of begin(): "waits", "connected" or the error."""
    if not select.select([], [kept[name]], [], seconds)[1]:
        return "waits"
    return errno.errorcode.get(kept[name].getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), "connected")


def receive(name, size=1, timeout=120):
    kept[name].settimeout(timeout)
    while size > 0:
        data = kept[name].recv(size)
        if not data:
            raise EOFError
        size -= len(data)


def echo(name, size=1, timeout=120):
    """Return the seconds until this many bytes have been echoed."""
    began = time.monotonic()
    kept[name].settimeout(timeout)
    kept[name].sendall(b"x" * size)
    receive(name, size, timeout)
    return time.monotonic() - began


def timed(work, *arguments):
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


class Obey(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            result = eval(self.rfile.readline())
        except (OSError, EOFError) as error:
            result = type(error).__name__
        self.wfile.write(json.dumps(result).encode())


if __name__ == "__main__":
    server = Server((os.environ["HOST"], int(os.environ["PORT"])), Echo)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    socketserver.UnixStreamServer(f"{sys.argv[1]}/{os.environ['CAIS_TASK_ID']}", Obey).serve_forever()
