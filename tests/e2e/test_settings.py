"""The cluster's settings reach every manager without a restart, and survive replacements and restores."""
import contextlib
import http.server
import json
import os
import subprocess
import urllib.error
import urllib.request

import botocore.exceptions
import pytest

import harness
import released
from harness import HANG_S, wait_until
from managers import Managers
from own_machine import on_a_machine_of_its_own
from test_https import OUTSIDE, client
from test_sns import Hooks, serving

ALL = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with contextlib.closing(Managers(tmp_path_factory.mktemp("three"))) as made:
        made.port += 100  # free_port() does not see these managers, and later tests start their own.
        made.three()
        yield made
        for name in list(made.children):  # A clean exit frees the replaced parts, which a sanitizer checks.
            made.children[name].terminate()
            assert made.wait_end(name) == 0


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(Managers(tmp_path)) as made:
        yield made


def run(cluster, *words, at="m1"):
    return harness.Lab.run_cais("settings", *words, "--dir", cluster.path / at, timeout=HANG_S)


def listed(cluster, at="m1"):
    """Return ListSettings, once every manager has reported."""
    def complete():
        found = json.loads(run(cluster, "list", "--json", at=at).stdout or "null")
        return found and all(manager["reported"] for manager in found["managers"]) and found
    return wait_until("all managers have reported", complete)


def wait_differences(cluster, wanted, at="m1"):
    def differences():
        return {(manager["name"], each["name"]): each["reason"] for manager in listed(cluster, at)["managers"] for each in manager["differences"]}
    wait_until(f"the differences are {wanted}", lambda: differences() == wanted)


def secret_file(path, text):
    path.touch(0o600)
    path.write_text(text)
    return path


@pytest.mark.parametrize("words, error", [
    (["notfiy=*"], "not a setting of the cluster"), (["bind=127.0.0.1"], "manager.conf"), (["any-key=on"], "only be set on each machine"),
    (["capacity-command=/bin/true"], "only be set on each machine"), (["voters=99"], "not a number from 1 to 7"),
    (["https-only=maybe"], "on or off"), (["notify"], "1 to 4096 bytes"), (["notify=" + "a" * 4097], "1 to 4096 bytes"),
    (["notify=a\nb"], "one line"), (["notify=10.0.0.0/99"], "--notify"), (["voters=3", "voters=5"], "twice"),
    (["registry=ftp://x"], "http://HOST:PORT"), (["s3=http://127.0.0.1:1"], "together"), (["backup-key=key"], "absolute path"),
    (["backup-key=/nonexistent"], "/nonexistent"), (["backup-schedule=often"], "such as 12h"), (["certificate-life=1"], "not a duration"),
    (["smtp=mail"], "must be a URL"), (["api-names=a b"], "comma-separated"), (["prometheus=x"], "--prometheus"),
    (["registry=https://127.0.0.1:1", "registry-authority=/nonexistent"], "/nonexistent"),
    (["acme-server=https://127.0.0.1:1", "acme-authority=/"], "not a regular file"),
], ids=lambda value: value[0][:24] if isinstance(value, list) else "")
def test_a_bad_value_is_refused_and_nothing_is_stored(three, words, error):
    done = run(three, "set", "scale-in-after-ms=5000", *words, at="m2")
    assert done.returncode == 1 and error in done.stderr
    assert three.run_cais("m1", "settings", "get", "scale-in-after-ms") == "300000\n"


def test_notify_acts_under_each_leader_and_the_history_names_what_was_not_delivered(three):
    sns, sqs, cloudwatch = (harness.client(f"http://{three.api('m1')}", service) for service in ("sns", "sqs", "cloudwatch"))

    def ring(reason):
        for state in ("OK", "ALARM"):
            cloudwatch.set_alarm_state(AlarmName="down", StateValue=state, StateReason=reason)

    def failures():
        items = cloudwatch.describe_alarm_history(AlarmName="down", HistoryItemType="Action")["AlarmHistoryItems"]
        return [json.loads(item["HistoryData"]) for item in items if item["HistorySummary"].startswith("Failed to deliver")]

    with serving(Hooks()) as hooks:
        three.run_cais("m2", "settings", "set", "notify", "127.0.0.1")
        topic = sns.create_topic(Name="alarms")["TopicArn"]
        sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=hooks.url + "/a")
        token = wait_until("a request to confirm", lambda: hooks.messages("/a", "SubscriptionConfirmation"))[0]["Token"]
        hook = sns.confirm_subscription(TopicArn=topic, Token=token)["SubscriptionArn"]
        cloudwatch.put_metric_alarm(AlarmName="down", Namespace="shop", MetricName="errors", Statistic="Sum", Period=60, EvaluationPeriods=1,
                                    Threshold=1, ComparisonOperator="GreaterThanThreshold", AlarmActions=[topic])
        for name in reversed(ALL):
            wait_until(f"{name} leads", lambda: (three.run_cais("m1", "managers", "transfer", name, check=False), three.leader())[1] == name)
            ring(f"led by {name}")
            wait_until("the message arrives", lambda: any(f"led by {name}" in text for text in hooks.texts("/a")))
        wait_until("the deliveries are recorded", lambda: not harness.exposed(three.api(three.leader()))["cais_notifications_waiting"])
        assert failures() == []
        three.run_cais("m3", "settings", "unset", "notify")
        ring("lost")
        failure = wait_until("the history has the failure", failures)[0]
        assert (failure["actionState"], failure["subscriptionArn"]) == ("Failed", hook) and "notify" in failure["error"]
        assert not any("lost" in text for text in hooks.texts("/a"))
        hooks.shutdown()
    url = sqs.create_queue(QueueName="gone")["QueueUrl"]
    queue = sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint="arn:aws:sqs:us-east-1:000000000000:gone")["SubscriptionArn"]
    sqs.delete_queue(QueueUrl=url)
    ring("no queue")
    assert queue in [failure["subscriptionArn"] for failure in failures()]


class Store(http.server.BaseHTTPRequestHandler):
    """Every object is the server's port."""

    def do_GET(self):
        body = str(self.server.server_port).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_the_object_store_is_added_replaced_and_removed(three, tmp_path):
    def read(name):
        return int(three.client(name, service="s3").get_object(Bucket="files", Key="a")["Body"].read())

    def workers_with_files():
        return three.client("m1").list_attributes(targetType="container-instance", attributeName="ecs.capability.env-files.s3")["attributes"]

    keys = secret_file(tmp_path / "keys", "[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
    three.worker("w9", "--token-file", three.path / "m1/worker.token", "--runtime", "process")
    wait_until("the worker has joined", lambda: three.client("m1").list_container_instances()["containerInstanceArns"])
    for _ in range(2):
        with serving(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Store)) as store:
            three.run_cais("m1", "settings", "set", f"s3=http://127.0.0.1:{store.server_port}", f"s3-keys={keys}")
            assert {read(name) for name in ALL} == {store.server_port}
            store.shutdown()
    wait_until("the worker can fetch files", workers_with_files)
    assert "together" in run(three, "unset", "s3").stderr
    three.run_cais("m1", "settings", "unset", "s3", "s3-keys")
    with pytest.raises(botocore.exceptions.ClientError, match="--s3"):
        read("m2")
    wait_until("the worker cannot fetch files", lambda: not workers_with_files())


def test_the_registry_and_remote_write_start_and_stop(three):
    def pull():
        token = ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]
        request = urllib.request.Request(f"http://{three.api('m2')}/v2/web/blobs/sha256:{'0' * 64}", headers={"Authorization": f"Basic {token}"})
        return int(urllib.request.urlopen(request, timeout=HANG_S).read())

    ecr = three.client("m2", service="ecr")
    with serving(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Store)) as store:
        url = f"http://127.0.0.1:{store.server_port}"
        three.run_cais("m1", "settings", "set", f"registry={url}", "registry-name=images.example", f"prometheus={url}/write")
        assert ecr.create_repository(repositoryName="web")["repository"]["repositoryUri"] == "images.example/web"
        assert pull() == store.server_port
        wait_until("the leader writes", lambda: harness.exposed(three.api(three.leader()))["cais_remote_write_until_seconds"])
        three.run_cais("m1", "settings", "unset", "registry", "prometheus")
        with pytest.raises(urllib.error.HTTPError, match="503"):
            pull()
        assert "cais_remote_write_until_seconds" not in harness.exposed(three.api("m1"))
        store.shutdown()


def test_a_manager_that_is_down_or_lacks_a_file_is_named(three, tmp_path):
    key, copies = secret_file(tmp_path / "key", "a long enough passphrase for the backups"), tmp_path / "copies"
    copies.mkdir()
    three.stop("m3")
    three.leader()
    done = run(three, "set", "backup-schedule=2s", f"backup-key={key}", f"backup-copy={copies}")
    assert done.returncode == 1 and "down or cut off" in done.stdout and "is stored" in done.stderr
    wait_until("an encrypted copy", lambda: any("encrypted" in harness.Lab.run_cais("backup", "verify", copy).stdout for copy in copies.glob("*.backup")))
    key.rename(tmp_path / "away")
    three.again("m3")
    wait_differences(three, {("m3", "backup-key"): "pending", ("m3", "backup-schedule"): "pending"})
    assert f"{key}: " in run(three, "list").stdout
    (tmp_path / "away").rename(key)
    wait_differences(three, {})
    three.run_cais("m1", "settings", "unset", "backup-schedule", "backup-key", "backup-copy")


def test_flags_are_inherited_compared_and_overridden(cluster):
    cluster.bootstrap("m1", "a", "--registry-name", "one.example", "--voters", 1)
    listed(cluster)
    cluster.join("m2", "b")
    cluster.more = ["--registry-name", "three.example"]
    cluster.join("m3", "c")
    cluster.more = []
    cluster.wait_roles({"m1": "voter", "m2": "standby", "m3": "standby"})
    wait_differences(cluster, {("m3", "registry-name"): "flag"})
    cluster.client("m1", service="ecr").create_repository(repositoryName="web")

    def hosts():
        return [cluster.client(name, service="ecr").describe_repositories()["repositories"][0]["repositoryUri"].split(".")[0] for name in ALL]

    assert hosts() == ["one", "one", "three"]
    assert "m3 differs from the cluster in registry-name" in cluster.run_cais("m2", "managers", "list")
    findings = json.loads(cluster.run_cais("m2", "doctor", "--json", check=False))["findings"]
    assert [each["subject"] for each in findings if each["check"] == "settings"] == ["manager m3"]
    assert [harness.exposed(cluster.api(name))["cais_settings_differing"] for name in ALL] == [0, 0, 1]
    assert "this flag is ignored" in cluster.run_cais("m1", "settings", "set", "registry-name=one.example", "voters=3")
    assert hosts() == ["one"] * 3
    cluster.wait_roles(dict.fromkeys(ALL, "voter"))
    assert "restart it" in cluster.run_cais("m1", "settings", "set", "metrics-every-ms=5000")
    for name in ALL:
        cluster.stop(name)
        cluster.again(name)
    wait_differences(cluster, {})
    assert hosts() == ["one"] * 3


def test_a_restore_reports_that_an_old_backup_has_no_settings(tmp_path):
    assert "has no settings" in harness.Lab.run_cais("restore", released.TOOLS / "0.2.0/k1.backup", tmp_path / "m1").stdout


def test_a_restore_does_not_reach_the_real_servers_by_accident(cluster, tmp_path):
    cluster.bootstrap("m1", "a", "--notify", "127.0.0.1", "--backup-copy", tmp_path, "--https-only")
    listed(cluster)
    cluster.back_up("m1", tmp_path / "saved")
    watched = {"notify", "backup-copy", "https-only"}
    for name, flags, dropped in (("m2", [], {"notify", "backup-copy"}), ("m3", ["--resume-copies"], set()), ("m4", ["--isolated"], {"notify", "backup-copy"})):
        printed = harness.Lab.run_cais("restore", tmp_path / "saved", tmp_path / name, *flags).stdout
        assert set(printed.partition("not restored")[2].split()) & watched == dropped
        cluster.bootstrap(name)
        assert {each["name"] for each in listed(cluster, name)["settings"] if each["source"] == "default"} & watched == dropped


@pytest.mark.skipif(os.geteuid() != 0, reason="a network namespace needs root")
def test_https_only_acts_at_once_and_after_a_restore(tmp_path):
    second = "10.9.0.2"

    def assert_strict(cluster, name):
        with pytest.raises(botocore.exceptions.ClientError, match="over HTTPS only"):
            client(f"http://{OUTSIDE}:{cluster.port}", "").list_clusters()
        client(f"https://{second}:{cluster.port}", tmp_path / name / "identity/ca.pem").list_clusters()

    def check():
        subprocess.run(f"ip link add out type bridge && ip address add {OUTSIDE}/24 dev out && ip address add {second}/24 dev out && "
                       "ip link set out up", shell=True, check=True)
        with contextlib.closing(Managers(tmp_path)) as cluster:
            cluster.more = ["--bind", "0.0.0.0", "--advertise", OUTSIDE]
            cluster.bootstrap()
            cluster.leader()
            client(f"http://{OUTSIDE}:{cluster.port}", "").list_clusters()
            with pytest.raises(botocore.exceptions.SSLError):
                client(f"https://{second}:{cluster.port}", tmp_path / "m1/identity/ca.pem").list_clusters()
            cluster.run_cais("m1", "settings", "set", "https-only=on", f"api-names={second}")
            assert_strict(cluster, "m1")
            cluster.back_up("m1", tmp_path / "saved")
            cluster.kill("m1")
            assert "https-only api-names" in harness.Lab.run_cais("restore", tmp_path / "saved", tmp_path / "m2").stdout
            cluster.bootstrap("m2")
            cluster.leader()
            assert_strict(cluster, "m2")

    on_a_machine_of_its_own(check)
