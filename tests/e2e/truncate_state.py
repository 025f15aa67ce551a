"""Truncate the LMDB file in the given directory to its two meta pages, between two of its owner's write transactions.

A commit in progress would extend the file again, and the lost pages would then read as zeros instead of raising SIGBUS.
"""
import ctypes
import os
import sys


def truncate(directory):
    lmdb = ctypes.CDLL("liblmdb.so.0")
    env, txn = ctypes.c_void_p(), ctypes.c_void_p()
    assert lmdb.mdb_env_create(ctypes.byref(env)) == 0
    assert lmdb.mdb_env_open(env, os.fsencode(directory), 0, 0o600) == 0
    assert lmdb.mdb_txn_begin(env, None, 0, ctypes.byref(txn)) == 0  # Takes the writer's lock.
    os.truncate(os.path.join(directory, "data.mdb"), 2 * os.sysconf("SC_PAGESIZE"))
    lmdb.mdb_txn_abort(txn)


if __name__ == "__main__":
    truncate(sys.argv[1])
