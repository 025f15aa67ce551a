"""Sells seats on three members. Each member votes for a seat's first buyer, and a sale needs a majority."""
import os
import threading

from web import call, has, serve

PEERS = [(host, int(os.environ["PORT"])) for host in os.environ["CAIS_MEMBER_HOSTS"].split() if host != os.environ["HOST"]]
DATA = os.environ["DATA"]
mutex, votes = threading.Lock(), {}


def vote(seat, buyer):
    with mutex:
        if has("forgets-votes"):
            return votes.setdefault(seat, buyer)
        if not os.path.lexists(f"{DATA}/{seat}"):
            os.symlink(buyer, f"{DATA}/{seat}")
        directory = os.open(DATA, os.O_RDONLY)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)
        return os.readlink(f"{DATA}/{seat}")


def handle(action, seat, buyer):
    own = vote(seat, buyer)
    if action == "vote":
        return 200, own
    cast = [own] + [body for status, body in (call(peer, f"/vote/{seat}/{buyer}", 0.3) for peer in PEERS) if status == 200]
    voters = len(cast) if has("split-brain") else len(PEERS) + 1
    return (200, "sold") if 2 * cast.count(buyer) > voters else (409, "not sold")


serve(handle)
