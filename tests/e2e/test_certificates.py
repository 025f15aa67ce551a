"""Certificates and credentials are renewed without an operator, and without disturbing clients."""
import json
import os
import subprocess
import threading
import time

import botocore.config
import pytest

import harness
import managers

LIFE_S = 6
DAY_S = 86400
RENEWALS = 3  # Per manager, under load.


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


class Clock:
    """The wall clock of all nodes. Only the test moves it, so expiry does not depend on the machine's speed."""

    def __init__(self, cluster):
        self.cluster, self.file, self.now = cluster, cluster.path / "clock", int(time.time())
        self.file.touch()
        self.advance(0)
        for name in ("m1", "m2", "m3", "w7", "w8", "w9"):
            cluster.environment[name] = {"LD_PRELOAD": str(harness.CAIS.parent / "tests" / "libcrash_clock.so"),
                                         "TEST_CLOCK_FILE": str(self.file)}

    def advance(self, seconds):
        self.now += seconds
        os.utime(self.file, (self.now, self.now))

    def renew(self, *names):
        """Go to the last second of these nodes' certificates, and wait for the next ones."""
        before = {name: renewals(self.cluster, name) for name in names}
        self.advance(LIFE_S - 1)
        harness.wait_until("each is renewed", lambda: all(renewals(self.cluster, name) > before[name] for name in names))


@pytest.fixture
def clock(cluster):
    return Clock(cluster)


def start_three(cluster, life=f"{LIFE_S}s", more=()):
    cluster.more = ["--certificate-life", life, *more]
    cluster.bootstrap()
    cluster.join("m2", "b")
    cluster.join("m3", "c")
    cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})


def connected(cluster, name):
    return cluster.log(name).count("peer.connected")


def wait_connected(cluster):
    harness.wait_until("all links have settled", lambda: all(connected(cluster, name) >= 2 for name in cluster.children))


def renewals(cluster, name):
    return cluster.log(name).count("certificate.renewed")


class Writer(threading.Thread):
    """Creates clusters through each manager in turn, until it is stopped."""

    def __init__(self, cluster):
        super().__init__()
        config = botocore.config.Config(retries={"total_max_attempts": 1}, read_timeout=harness.HANG_S)
        session = harness.session()
        self.clients = [session.client("ecs", endpoint_url=f"http://{cluster.api(name)}", config=config)
                        for name in sorted(cluster.children)]
        self.done = threading.Event()
        self.written, self.failed = 0, []

    def run(self):
        while not self.done.is_set():
            try:
                self.clients[self.written % 3].create_cluster(clusterName=f"c{self.written}")
                self.written += 1
            except Exception as failure:  # The test reports any exception.
                self.failed.append(str(failure))
                return

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.join()


def managers_list(cluster, beside):
    words = [str(harness.CAIS), "managers", "list", "--json", "--dir", str(cluster.path / beside)]
    return json.loads(subprocess.run(words, check=True, stdout=subprocess.PIPE, timeout=harness.HANG_S).stdout)["managers"]


def stop_m3_until_run_out(cluster, clock):
    """Stop m3 until its certificate has expired. SIGKILL could lose the state that it just received, which holds the CA."""
    cluster.stop("m3")
    for _ in range(2):
        clock.renew("m1", "m2")


def start_worker(cluster, *more, name="w9", until="worker.registered"):
    (cluster.path / f"{name}.log").write_text("")
    cluster.worker(name, *more)
    harness.wait_until(f"{name} logs {until}", lambda: until in cluster.log(name))


def test_they_are_renewed_under_load_and_no_connection_breaks(cluster, clock):
    start_three(cluster, more=("--election-timeout-ms", 1500))  # A busy machine must not cause an election.
    start_worker(cluster, "--token-file", cluster.path / "m1" / "worker.token")
    wait_connected(cluster)
    before = {name: (cluster.log(name), cluster.status(name)["term"]) for name in cluster.children}
    with Writer(cluster) as writer:
        for _ in range(RENEWALS):
            clock.renew("m1", "m2", "m3", "w9")
            written = writer.written
            harness.wait_until("all take writes", lambda: writer.failed or writer.written > written + 6)
    assert writer.failed == []
    for name, (said, term) in before.items():
        new = cluster.log(name)[len(said):]
        assert cluster.status(name)["term"] == term, "no election"
        for event in ("peer.lost", "peer.connected", "peer.refused", "raft.leader", "certificate.unrenewed",
                      "certificate.expired"):
            assert event not in new, new
    for event in ("worker.lost", "worker.untrusted", "certificate.unrenewed"):
        assert event not in cluster.log("w9")
    for name in ("m2", "m3", "m1"):  # A restart forces new connections both ways, with the new certificates.
        cluster.kill(name)
        cluster.again(name)
        cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
        harness.wait_until("it is heard", lambda: cluster.quiet(name).get("leader", 0) != 0)
    for name in cluster.children:
        harness.wait_until("no draft stays", lambda: {file.name for file in (cluster.path / name / "identity").iterdir()} ==
                           {"ca.pem", "current.pem", "logs.pem"})
        assert "identity" not in cluster.log(name)


def test_those_of_ten_years_serve_on_and_are_replaced_once_they_are_to_live_for_less(cluster):
    start_three(cluster, "3650d")
    ten_years = time.time() + 3649 * 86400
    assert all(cluster.status(name)["certificate_ends"] > ten_years for name in cluster.children)
    cluster.more = ["--certificate-life", "60s"]
    for name in ("m1", "m2", "m3"):  # A leader with the old setting would sign for ten years again.
        cluster.kill(name)
    for name in ("m1", "m2", "m3"):
        cluster.again(name)
    cluster.leader()
    harness.wait_until("all are replaced", lambda: all(0 < cluster.status(name)["certificate_ends"] < time.time() + 61
                                                       for name in cluster.children))
    assert all(renewals(cluster, name) == 1 for name in cluster.children)
    cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})


def test_the_manager_list_and_status_show_when_each_certificate_expires(cluster, clock):
    start_three(cluster, "10m")
    ends = {name: cluster.status(name)["certificate_ends"] for name in cluster.children}
    assert set(ends.values()) == {clock.now + 600}
    for name in cluster.children:  # Every manager returns the leader's view.
        harness.wait_until("the leader was told", lambda: {m["name"]: int(m.get("certificateEndsAt", 0))
                                                           for m in managers_list(cluster, name)} == ends)


def test_a_cluster_that_was_off_for_longer_than_they_live_comes_back_by_itself(cluster, clock):
    start_three(cluster)
    start_worker(cluster, "--token-file", cluster.path / "m1" / "worker.token")
    cluster.kill_worker("w9")
    for name in list(cluster.children):
        cluster.stop(name)
    clock.advance(2 * LIFE_S)
    for name in ("m1", "m2", "m3"):
        cluster.again(name)
    cluster.leader()
    cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
    assert all("certificate.expired" in cluster.log(name) for name in cluster.children)
    assert any("by=itself" in cluster.log(name) for name in cluster.children)
    start_worker(cluster)  # Its key is known: no token is needed.


def test_one_that_was_off_for_longer_comes_back_too_unless_it_was_removed(cluster, clock):
    start_three(cluster)
    stop_m3_until_run_out(cluster, clock)
    cluster.again("m3")
    harness.wait_until("it is heard and leads or follows", lambda: cluster.quiet("m3").get("leader", 0) != 0)
    assert "certificate.expired" in cluster.log("m3")
    assert "certificate has expired" in "".join(map(cluster.log, cluster.children))  # The certificate was refused until then.
    stop_m3_until_run_out(cluster, clock)
    leader = cluster.leader()
    subprocess.run([str(harness.CAIS), "managers", "remove", "m3", "--dir", str(cluster.path / leader)], check=True,
                   stdout=subprocess.DEVNULL, timeout=harness.HANG_S)
    cluster.again("m3")
    assert cluster.wait_end("m3") != 0
    assert "manager.removed" in cluster.log("m3")


def test_a_token_of_a_new_authority_moves_a_worker_to_the_restored_cluster(cluster):
    cluster.bootstrap()
    cluster.leader()
    start_worker(cluster, "--token-file", cluster.path / "m1" / "worker.token")
    cluster.back_up("m1", cluster.path / "backup")
    cluster.kill("m1")
    subprocess.run([str(harness.CAIS), "restore", str(cluster.path / "backup"), str(cluster.path / "m2")], check=True,
                   stdout=subprocess.DEVNULL, timeout=harness.HANG_S)
    cluster.bootstrap("m2", "a", "--new-authority")
    harness.wait_until("they do not trust each other", lambda: "worker.untrusted" in cluster.log("w9"))
    instance = cluster.log("w9").split("instance=")[1].split()[0]
    cluster.kill_worker("w9")
    harness.wait_until("there is a new token", (cluster.path / "m2" / "worker.token").exists)
    start_worker(cluster, "--token-file", cluster.path / "m2" / "worker.token")
    assert instance in cluster.log("w9"), "it is the same one"


def test_a_spare_machine_whose_certificate_has_expired_rejoins_only_with_a_new_token(cluster, clock):
    def workers():
        return json.loads(cluster.run_cais("m1", "workers", "list", "--json")).get("workers", [])

    def restart_after(days):
        cluster.stop("m1")
        clock.advance(days * DAY_S)
        cluster.again("m1")  # A new leader removes old records at once.
        cluster.leader()

    cluster.more = ["--worker-lost-ms", 2000]
    cluster.bootstrap()
    cluster.leader()
    token = ("--token-file", cluster.path / "m1" / "worker.token")
    start_worker(cluster, *token, "--capacity-provider", "spares")
    ecs = cluster.client("m1")
    for arn in ecs.list_container_instances()["containerInstanceArns"]:  # As managed scaling does.
        ecs.deregister_container_instance(containerInstance=arn)
    cluster.kill_worker("w9")
    harness.wait_until("it is lost", lambda: not any(worker.get("connected") for worker in workers()))
    restart_after(1)
    harness.wait_until("its record has expired", lambda: not workers())
    restart_after(360)
    start_worker(cluster, *token, "--capacity-provider", "spares", until="cais token create worker")
    cluster.kill_worker("w9")
    (cluster.path / "new.token").write_text(cluster.run_cais("m1", "token", "create", "worker"))
    start_worker(cluster, "--token-file", cluster.path / "new.token", "--capacity-provider", "spares")
    assert [worker["name"] for worker in workers()] == ["w9"]


# For each line of a FIFO, calls the API with the credentials of its role, and writes the time of the success to a file.
CALLER = """
import os, pathlib, sys, time, boto3
file = pathlib.Path(sys.argv[1])
sts = boto3.client("sts", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
for _ in file.with_suffix(".fifo").open():
    now = int(time.time())
    try:
        assert "assumed-role/caller/" in sts.get_caller_identity()["Arn"]
        file.write_text(str(now))
    except Exception as error:
        file.write_text(repr(error))
"""


@pytest.fixture
def caller_file(tmp_path):
    os.mkfifo(tmp_path / "calls.fifo")
    with open(tmp_path / "calls.fifo", "r+b", buffering=0):
        yield tmp_path / "calls"
    harness.wait_until("the task has ended", lambda: not harness.processes_naming(str(tmp_path / "calls")))


def start_caller(cluster, file):
    trust = {"Statement": {"Effect": "Allow", "Principal": {"Service": "ecs-tasks.amazonaws.com"}, "Action": "sts:AssumeRole"}}
    role = cluster.client("m1", service="iam").create_role(RoleName="caller", AssumeRolePolicyDocument=json.dumps(trust))["Role"]
    cluster.client("m1").register_task_definition(family="caller", taskRoleArn=role["Arn"], containerDefinitions=[{
        "name": "main", "image": "none", "memory": 256, "command": ["/usr/bin/python3", "-c", CALLER, str(file)],
        "environment": [{"name": name, "value": value} for name, value in cluster.environment["w9"].items()]}])
    file.touch()
    (task,) = cluster.client("m1").run_task(taskDefinition="caller")["tasks"]
    return task["taskArn"]


def is_trusted(cluster, name, now):
    """Connect to the API as a strict client whose clock is the cluster's."""
    return subprocess.run(["openssl", "s_client", "-connect", cluster.api(name), "-CAfile", cluster.path / "m1" / "identity" / "ca.pem",
                           "-attime", str(now), "-verify_ip", cluster.host(name), "-verify_return_error"],
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=harness.HANG_S).returncode == 0


@pytest.mark.slow
def test_a_year_passes_with_the_default_lifetimes_and_without_an_operator(cluster, clock, caller_file):
    """Each step ends after the latest time for a renewal. One step off misses a renewal, and two steps the expiry."""
    off_by_step = [(), ("m2", "w8"), (), ("m3", "w8"), ("m3", "w8")]
    token = ("--token-file", cluster.path / "m1" / "worker.token")
    cluster.more = ["--election-timeout-ms", 1000, "--worker-lost-ms", 60000]
    cluster.three()
    start_worker(cluster, *token, "--runtime", "process")
    task = start_caller(cluster, caller_file)
    start_worker(cluster, *token, name="w8")

    def task_calls_today():
        caller_file.with_suffix(".fifo").write_text("\n")
        return caller_file.read_text() == str(clock.now)

    def wait_for_all_renewals():
        for name in cluster.children:
            harness.wait_until(f"{name} has a new certificate", lambda: cluster.quiet(name).get("certificate_ends") == clock.now + 90 * DAY_S)
            harness.wait_until(f"{name} follows or leads", lambda: cluster.quiet(name).get("leader"))
            assert is_trusted(cluster, name, clock.now)
        harness.wait_until("the task has called the API today", task_calls_today)

    def switch_on_all_but(off):
        for name in {"m1", "m2", "m3"} - {*off, *cluster.children}:
            cluster.again(name)
        if "w8" not in (*off, *cluster.workers):
            start_worker(cluster, *token, name="w8")
        wait_for_all_renewals()

    for off in off_by_step:
        switch_on_all_but(off)
        for name in list(cluster.children):  # A manager that keeps running renews at most once in a real hour.
            cluster.stop(name)
            if name not in off:
                cluster.again(name)
        if "w8" in off and "w8" in cluster.workers:
            cluster.kill_worker("w8")
        cluster.leader()
        before = {name: renewals(cluster, name) for name in cluster.workers}
        clock.advance(73 * DAY_S)
        harness.wait_until("the workers have new certificates", lambda: all(renewals(cluster, name) > before[name] for name in before))
        wait_for_all_renewals()
    switch_on_all_but(())
    cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
    assert cluster.client(cluster.leader()).describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "RUNNING"
    start_worker(cluster, *token, name="w7", until="cais token create worker")  # Only a new machine needs a new token.
