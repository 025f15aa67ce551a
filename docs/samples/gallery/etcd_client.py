#!/usr/bin/python3 -B
"""Writes to etcd and reads back, through its JSON API."""
import json
import os
import random
from base64 import b64decode, b64encode
from http.client import HTTPConnection
from typing import Any

import writes


def call(method: str, **fields: bytes) -> Any:
    member = HTTPConnection(random.choice(os.environ["ETCD_HOSTS"].split()), 7400, timeout=5)
    member.request("POST", f"/v3/kv/{method}",
                   json.dumps({name: b64encode(value).decode() for name, value in fields.items()}))
    response = member.getresponse()
    if response.status != 200:
        raise OSError(response.read())
    return json.load(response)


def put(number: int) -> None:
    call("put", key=b"%d" % number)


def read() -> set[int]:
    everything = call("range", key=b"\0", range_end=b"\0")
    return {int(b64decode(pair["key"])) for pair in everything.get("kvs", [])}


writes.main(put, read)
