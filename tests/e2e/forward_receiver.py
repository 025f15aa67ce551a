"""A log router for tests, which runs in a container and prints what it receives over Fluentd's forward protocol, as JSON.

Its argument is the path of its configuration, which says where to listen. It listens once the file /tmp/gate/open
exists. On SIGTERM it prints what it has read and exits, so it misses anything that is sent too late.
"""
import json
import os
import pathlib
import re
import select
import signal
import socket
import struct
import sys
import time

import msgpack


def print_json(**fields):
    os.write(1, json.dumps(fields).encode() + b"\n")


def listeners(configuration):
    own = socket.socket(socket.AF_UNIX)
    own.bind(re.search(r"path (\S+)", configuration)[1])
    own.listen()
    return [own, *(socket.create_server((address, int(port)))
                   for address, port in re.findall(r"forward\n *(?:Listen|bind) (\S+)\n *[Pp]ort (\d+)", configuration))]


def event_time(kind, packed):
    assert kind == 0
    seconds, nanoseconds = struct.unpack(">II", packed)
    return seconds + nanoseconds / 1e9


def main():
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    configuration = pathlib.Path(sys.argv[1]).read_text()
    included = re.search(r"(?i)^@include '?([^'\n]+)", configuration, re.MULTILINE)
    print_json(configuration=configuration, included=included and pathlib.Path(included[1]).read_text(), environment=dict(os.environ))
    while not os.path.exists("/tmp/gate/open"):
        time.sleep(0.01)
    servers, senders = listeners(configuration), {}
    while True:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
        readable = select.select([*servers, *senders], [], [])[0]
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        for ready in readable:
            if ready in servers:
                senders[ready.accept()[0]] = msgpack.Unpacker(ext_hook=event_time)
            elif data := ready.recv(1 << 16):
                senders[ready].feed(data)
                for tag, when, record in senders[ready]:
                    print_json(tag=tag, time=when, record=record)
            else:
                del senders[ready]
                ready.close()


main()
