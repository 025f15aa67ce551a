"""A store of keys on a volume. /add/KEY adds one exactly once and durably; / lists them."""
import fcntl
import os
import threading
import time

from web import has, serve

RECORD = 512
PATH = f"{os.environ['DATA']}/keys"
if has("data-per-task"):
    PATH += os.environ["CAIS_TASK_ID"]


class Store:
    def __init__(self):
        self.mutex, self.unwritten, self.newest = threading.Lock(), [], 0
        self.is_read_only = self.skips_sync = False
        with open(PATH, "ab") as file:
            os.fsync(file.fileno())
        os.fsync(os.open(os.environ["DATA"], os.O_RDONLY))
        self.keys = self.read()

    def read(self):
        with open(PATH) as file:
            return [record.strip() for record in file if len(record) == RECORD]

    def write(self, key):
        with open(PATH, "r+b") as file:
            file.seek(len(self.keys) * RECORD)
            file.write(f"{key:{RECORD - 1}}\n".encode())
            file.flush()
            start = time.monotonic()
            if not has("no-sync") and not self.skips_sync:
                os.fdatasync(file.fileno())
                self.skips_sync = has("skips-slow-sync") and time.monotonic() - start > 0.25
        self.keys.append(key)

    def add(self, key):
        if key in self.keys + self.unwritten and not has("not-idempotent"):
            return
        if has("trusts-the-clock") and time.time() < self.newest:  # The last writer wins.
            return
        self.newest = time.time()
        if has("lost-write"):
            self.unwritten.append(key)
        else:
            self.write(key)

    def handle(self, _=None, key=None):
        with self.mutex:
            try:
                if key is None:
                    return 200, " ".join(self.read() + self.unwritten)
                if self.is_read_only:
                    return 503, "read-only"
                self.add(key)
            except OSError as error:
                self.is_read_only = has("stays-read-only")
                if not has("ignores-write-errors"):
                    return 503, error.strerror
            return 200, "added"


lock = os.open(f"{PATH}.lock", os.O_CREAT | (os.O_EXCL if has("stale-lock-file") else 0))
fcntl.flock(lock, fcntl.LOCK_EX)
store = Store()
try:
    serve(store.handle)
finally:
    for pending in store.unwritten:
        store.write(pending)
    os.unlink(f"{PATH}.lock")
