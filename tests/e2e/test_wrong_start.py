"""Managers and workers that are started incorrectly report what was wrong and what to do."""
import json

import pytest

import harness
import managers


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = managers.Managers(tmp_path_factory.mktemp("wrong"))
    made.bootstrap()
    made.leader()
    harness.wait_until("there is a token to join by", made.token_file().exists)
    yield made
    made.end()


def says(cluster, name, *words):
    """Run it until it has logged all these words."""
    harness.wait_until(f"{name} says {words}", lambda: all(word in cluster.log(name) for word in words))


def test_a_directory_has_one_master(cluster):
    new, m1 = cluster.path / "new", cluster.path / "m1"
    done = harness.Lab.run_cais("manager", "--dir", new, "--name", "new", "--zone", "a")
    assert done.returncode != 0 and "holds no state: use --bootstrap" in done.stderr
    assert not new.exists() or not list(new.iterdir())

    done = harness.Lab.run_cais("worker", "--runtime", "hollow", "--dir", m1, "--name", "w1", "--zone", "a", "--address", cluster.host("w2"),
                                "--managers", cluster.api("m1"))
    assert done.returncode != 0 and "is a manager's directory: give this worker a different --dir" in done.stderr
    done = harness.Lab.run_cais("images", "list", "--dir", m1)
    assert done.returncode != 0 and "not a worker's directory" in done.stderr
    assert not (m1 / "images").exists() and not (m1 / "db").exists()

    done = harness.Lab.run_cais("manager", "--dir", m1)
    assert done.returncode != 0 and f"process {cluster.children['m1'].pid} (cais)" in done.stderr

    cluster.worker("w3", "--token-file", m1 / "worker.token")
    says(cluster, "w3", "worker.registered")
    done = harness.Lab.run_cais("manager", "--dir", cluster.path / "w3", "--name", "m3", "--zone", "a", "--bootstrap")
    assert done.returncode != 0 and "is a worker's directory: give this manager another (--dir)" in done.stderr
    cluster.kill_worker("w3")


@pytest.mark.parametrize("behind", [0, 1])
def test_a_manager_that_joins_at_another_port(cluster, behind):
    name = f"m{4 + behind}"
    cluster.start(name, *cluster.first_words(name, "b"), "--join", f"{cluster.host('m1')}:{cluster.port + behind}",
                  "--token-file", cluster.token_file())
    assert cluster.wait_end(name) != 0
    says(cluster, name, "that port uses another protocol", "--join needs the managers' peer port")


@pytest.mark.parametrize("behind", [0, 2])
def test_a_worker_that_is_given_another_port(cluster, behind):
    name = f"w{6 + behind}"
    cluster.worker(name, "--managers", f"{cluster.host('m1')}:{cluster.port + behind}", "--token-file",
                   cluster.path / "m1" / "worker.token")
    says(cluster, name, "that port uses another protocol", "--managers must use the managers' port for workers")
    cluster.kill_worker(name)


def test_a_worker_without_a_token_and_one_with_a_revoked_one(cluster):
    cluster.worker("w10")
    says(cluster, "w10", "worker.no_token", "worker.apart")
    assert "worker.connect_failed" not in cluster.log("w10")
    cluster.kill_worker("w10")

    token = cluster.run_cais("m1", "token", "create", "worker").split()[0]
    cluster.run_cais("m1", "token", "revoke", token.split("-")[3])
    cluster.worker("w11", "--token", token)
    says(cluster, "w11", "this token was revoked", "cais token create worker")
    cluster.kill_worker("w11")


def test_an_address_of_another_machine(cluster):
    token = cluster.path / "m1" / "worker.token"
    cluster.worker("w12", "--token-file", token, "--address", "192.0.2.1")
    says(cluster, "w12", "--address: this machine has no such address")
    cluster.kill_worker("w12")
    cluster.start("m13", *cluster.first_words("m13", "b"), "--bind", "192.0.2.1", "--bootstrap")
    assert cluster.wait_end("m13") != 0
    says(cluster, "m13", "this machine has no such address: --bind is")


def test_an_unknown_cluster_is_nothing_for_the_log(cluster):
    harness.wait_until("earlier workers were found lost, which is an entry", lambda: not any(
        worker.get("connected") for worker in json.loads(cluster.run_cais("m1", "workers", "list", "--json"))["workers"]))
    index = cluster.status("m1")["applied_index"]
    cluster.worker("w14", "--token-file", cluster.path / "m1" / "worker.token", "--cluster", "nosuch")
    says(cluster, "w14", "there is no cluster", "nosuch", "--cluster")
    cluster.kill_worker("w14")
    assert cluster.status("m1")["applied_index"] == index


def test_a_worker_at_the_address_of_another_one(cluster):
    token = cluster.path / "m1" / "worker.token"
    cluster.worker("w15", "--token-file", token)
    says(cluster, "w15", "worker.registered")
    cluster.worker("w16", "--token-file", token, "--address", cluster.host("w15"))
    says(cluster, "w16", "worker.refused", "the worker w15 runs with --address")
    cluster.kill_worker("w15")
    says(cluster, "w16", "worker.registered")
    cluster.worker("w15")
    says(cluster, "w15", "worker.warned", "the worker w16 also has --address")
    for name in ("w15", "w16"):
        cluster.kill_worker(name)


def test_commands_find_a_manager_below_a_directory_and_one_that_listens_elsewhere(cluster):
    listed = harness.Lab.run_cais("managers", "list", "--dir", cluster.path)
    assert listed.returncode == 0 and "m1" in listed.stdout
    status = harness.Lab.run_cais("status", "--endpoint", cluster.path / "m1")
    assert status.returncode == 0 and " yes " in status.stdout


def test_a_follower_that_serves_is_called_ready(cluster):
    cluster.join("m17", "b")
    harness.wait_until("it follows", lambda: cluster.quiet("m17").get("leader_name") == "m1"
                       and cluster.quiet("m17").get("member") != "none")
    status = harness.Lab.run_cais("status", "--endpoint", f"http://{cluster.api('m17')}")
    assert cluster.status("m17")["serves"] and cluster.status("m1")["serves"]
    assert " follower " in status.stdout and " yes " in status.stdout, status.stdout
    cluster.run_cais("m1", "managers", "remove", "m17", "--force")


def test_status_over_https_trusts_the_configured_ca_bundle(cluster, monkeypatch):
    endpoint = f"https://{cluster.api('m1')}"
    refused = harness.Lab.run_cais("status", "--endpoint", endpoint)
    assert refused.returncode != 0 and "AWS_CA_BUNDLE" in refused.stderr
    monkeypatch.setenv("AWS_CA_BUNDLE", str(cluster.path / "m1" / "identity" / "ca.pem"))
    done = harness.Lab.run_cais("status", "--endpoint", endpoint)
    assert done.returncode == 0 and "leader m1" in done.stdout, done.stderr
