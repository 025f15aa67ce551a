"""A task that tests its disk, clock or descriptors when a datagram requests it, and replies with the result."""
import ctypes
import errno
import os
import socket
import time

LIBC = ctypes.CDLL(None)
KEPT = os.open("kept", os.O_RDWR | os.O_CREAT)
os.write(KEPT, bytes(8192))


def sync():
    began = time.monotonic()
    os.fsync(KEPT)
    return time.monotonic() - began


def wait():
    """Measure a wait until a wall-clock deadline 0.2 s from now."""
    began = time.monotonic()
    until = (ctypes.c_long * 2)(*divmod(time.time_ns() + 200_000_000, 10**9))
    LIBC.clock_nanosleep(time.CLOCK_REALTIME, 1, until, None)
    return time.monotonic() - began


TRIALS = {
    "append": lambda: os.pwrite(KEPT, bytes(8192), os.fstat(KEPT).st_size) and "done",
    "overwrite": lambda: os.pwrite(KEPT, b"x", 0) and "done",
    "gather": lambda: os.pwritev(KEPT, [b"x"], 0) and "done",
    "copy": lambda: os.copy_file_range(KEPT, KEPT, 2**63 - 1, 0, 1 << 20) and "done",
    "rmdir": lambda: os.rmdir("."),
    "open": lambda: os.close(os.open("/dev/null", os.O_RDONLY)) or "done",
    "free": lambda: os.statvfs(".").f_bavail,
    "ahead": lambda: time.time() - time.monotonic(),
    "sync": sync,
    "wait": wait,
}

with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as server:
    server.bind("\0probe-" + os.environ["CAIS_TASK_ID"])
    while True:
        question, asker = server.recvfrom(64)
        try:
            answer = TRIALS[question.decode()]()
        except OSError as error:
            answer = errno.errorcode[error.errno]
        server.sendto(str(answer).encode(), asker)
