"""`cais logs` and `cais exec` over HTTPS, against the same over the leader's socket.

Each ratio is the speed over HTTPS divided by the local speed.
"""
import os
import statistics
import subprocess
import time

import common
import harness

BYTES = common.size(32 << 20, 1 << 16)
LINE = "x" * 127


def start_writer(lab):
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="f", containerDefinitions=[{
        "name": "main", "image": "none", "memory": 256, "command": ["sh", "-c", f"yes {LINE} | head -c {BYTES}; exec sleep 1000"],
        "logConfiguration": {"logDriver": "json-file", "options": {"max-size": "100m"}}}])
    task = harness.Task(harness.wait_until("a place", lambda: ecs.run_task(taskDefinition="f")["tasks"])[0])
    harness.wait_until("the log is written", lambda: len(lab.output(task.id)) == BYTES)
    return task.id


def seconds(words, given, expected):
    began = time.monotonic()
    done = subprocess.run([harness.CAIS, *words], input=given, capture_output=True, check=False,
                          env={**os.environ, "AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab"})
    took = time.monotonic() - began
    if done.returncode != 0 or done.stdout != expected:
        raise common.Failed(f"cais {words[0]} printed {len(done.stdout)} unexpected bytes: {done.stderr.decode()}")
    return took


def run(rounds):
    figures = {}
    with common.running_lab("sessions", "--managers", "1", "--workers", "1", "--zones", "1") as lab:
        task = start_writer(lab)
        ways = (["--dir", lab.directory],
                ["--endpoint", f"https://{lab.managers()['m1']['api']}", "--authority", lab.directory / "m1/identity/ca.pem"])
        for name, command, words, given, expected in (
                ("logs", "logs", [], b"", f"{LINE}\n".encode() * (BYTES // 128)),
                ("exec_output", "exec", ["head", "-c", str(BYTES), "/dev/zero"], b"", bytes(BYTES)),
                ("exec_input", "exec", ["wc", "-c"], bytes(BYTES), b"%d\n" % BYTES)):
            pairs = [[seconds([command, *way, task, *words], given, expected) for way in ways] for _ in range(rounds or common.size(7, 1))]
            figures[f"sessions_{name}_https_mb_per_s"] = round(BYTES / 1e6 / statistics.median(https for _, https in pairs), 1)
            figures[f"sessions_{name}_ratio"] = round(statistics.median(local / https for local, https in pairs), 3)
    return figures
