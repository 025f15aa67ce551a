"""Managers, workers and commands reach other servers through tinyproxy. Only the proxy can resolve those servers' name."""
import contextlib
import http.client
import json
import os
import shutil
import subprocess

import object_store
import outside
import pytest
from container_images import free_port
from outside import NAME

import harness
from harness import wait_until
from managers import Managers
from test_sns import Relay, serving

MISSING = outside.MISSING + [name for name in ("pebble", "acme-tiny", "rclone", "restic") if not shutil.which(name)]
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(MISSING), reason=f"not installed: {MISSING}")]


@pytest.fixture
def site(tmp_path):
    with contextlib.ExitStack() as stack:
        made = stack.enter_context(contextlib.closing(Managers(tmp_path)))
        made.proxy = stack.enter_context(outside.Proxy(tmp_path, f"{made.host('m1')} api.test"))
        made.web = stack.enter_context(outside.Nginx(tmp_path, "return 200 '{}';"))
        made.https, made.http = f"https://{NAME}:{made.web.port}", f"http://{NAME}:{made.web.plain_port}"
        made.mail = stack.enter_context(serving(Relay(tmp_path / "nginx")))
        stack.callback(made.mail.shutdown)
        yield made


@pytest.fixture
def store(tmp_path):
    made = object_store.Store(tmp_path / "store")
    try:
        made.start()
        yield made
    finally:
        made.stop()


def wait_for_request(site, request):
    wait_until(f"the server has got {request}", lambda: site.web.requests(request))


def check_health(site, kind):
    """Return the first verdict of a health check of the server."""
    route53 = site.client("m1", service="route53")
    check = route53.create_health_check(CallerReference=kind, HealthCheckConfig={
        "Type": kind, "FullyQualifiedDomainName": NAME, "Port": site.web.plain_port})["HealthCheck"]["Id"]
    (found,) = wait_until("the check has run", lambda: route53.get_health_check_status(HealthCheckId=check)["HealthCheckObservations"])
    return found["StatusReport"]["Status"]


def test_a_manager_and_a_command_use_the_proxy(site):
    port, authority = free_port("127.0.0.1"), site.web.authority
    (site.path / "pebble").write_text(json.dumps({"pebble": {
        "listenAddress": f"127.0.0.1:{port}", "certificate": str(authority), "privateKey": str(site.path / "nginx.key")}}))
    site.environment["m1"] = {"no_proxy": "*", "NO_PROXY": "*"}  # The setting replaces them.
    with outside.serving(port, "pebble", "-config", site.path / "pebble", env={**os.environ, "PEBBLE_VA_ALWAYS_VALID": "1", "PEBBLE_VA_NOSLEEP": "1"}):
        site.bootstrap("m1", "a", "--outgoing-proxy", site.proxy.url, "--api-names", "api.test", "--notify", f"{NAME},127.0.0.1",
                       "--oidc-issuers", f"{site.https}/issuer", "--oidc-authority", authority,
                       "--prometheus", f"{site.http}/write", "--metrics-every-ms", 1000, "--registry", site.http,
                       "--smtp", f"smtp://{NAME}:{site.mail.server_address[1]}", "--smtp-from", "cais@example.test", "--smtp-authority", authority,
                       "--acme-server", f"https://{NAME}:{port}/dir", "--acme-authority", authority)
        site.leader()
        acm, ecr, sns = (site.client("m1", service=name) for name in ("acm", "ecr", "sns"))
        arn = acm.request_certificate(DomainName="shop.example.test", KeyAlgorithm="EC_prime256v1")["CertificateArn"]
        topic = sns.create_topic(Name="alerts")["TopicArn"]
        for endpoint in (f"{site.http}/hook", f"http://127.0.0.1:{site.web.plain_port}/own"):
            sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=endpoint)
        sns.subscribe(TopicArn=topic, Protocol="email", Endpoint="ann@example.test")
        ecr.create_repository(repositoryName="web")
        with contextlib.closing(http.client.HTTPConnection(site.api("m1"), timeout=harness.HANG_S)) as connection:
            token = ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]
            connection.request("GET", f"/v2/web/blobs/sha256:{'0' * 64}", headers={"Authorization": f"Basic {token}"})
            assert connection.getresponse().status == 200
        for request in ("GET /issuer/.well-known/openid-configuration", "POST /write", "POST /hook", "POST /own"):
            wait_for_request(site, request)
        assert wait_until("the mail has arrived", lambda: site.mail.mails)[0][0] == ["ann@example.test"]
        for kind in ("HTTP", "TCP"):
            assert check_health(site, kind).startswith("Success")
        wait_until("it is issued", lambda: acm.describe_certificate(CertificateArn=arn)["Certificate"]["Status"] == "ISSUED")
    assert all(NAME in request for request in site.proxy.requests())

    def status(proxy):
        return subprocess.run([harness.CAIS, "status", "--endpoint", f"https://api.test:{site.port}", "--authority", site.path / "m1/identity/ca.pem"],
                              capture_output=True, text=True, timeout=harness.HANG_S, env={**os.environ, "CAIS_OUTGOING_PROXY": proxy})

    assert "m1" in status(site.proxy.url).stdout
    assert "proxy in CAIS_OUTGOING_PROXY" in status(site.proxy.url.replace("user", "other")).stderr
    assert "user:pass" not in site.log("m1")


@object_store.needed
def test_the_store_and_backups_use_the_proxy_of_the_settings_file(site, store):
    url, keys = store.url.replace("127.0.0.1", NAME), object_store.KEYS
    for name, text in {
            "node.conf": f"outgoing-proxy = {site.proxy.url}",
            "s3.keys": f"aws_access_key_id = {keys['accessKey']}\naws_secret_access_key = {keys['secretKey']}\nlifecycle = cais",
            "rclone.conf": f"[far]\ntype = s3\nprovider = Other\nendpoint = {url}\naccess_key_id = {keys['accessKey']}\nsecret_access_key = {keys['secretKey']}",
            "backup.key": "a passphrase for backups"}.items():
        (site.path / name).touch(0o600)
        (site.path / name).write_text(text + "\n")
    site.bootstrap("m1", "a", "--config", site.path / "node.conf", "--s3", url, "--s3-keys", site.path / "s3.keys",
                   "--backup-key", site.path / "backup.key")
    site.leader()
    s3, ecs, secrets = (site.client("m1", service=name) for name in ("s3", "ecs", "secretsmanager"))

    def stored(prefix):
        return [each["Key"] for each in s3.list_objects_v2(Bucket="far", Prefix=prefix).get("Contents", [])]

    s3.create_bucket(Bucket="far")
    s3.put_object(Bucket="far", Key="old", Body=b"data")
    assert s3.get_object(Bucket="far", Key="old")["Body"].read() == b"data"
    s3.put_bucket_lifecycle_configuration(Bucket="far", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": "old"}, "Expiration": {"Date": "2020-01-01"}}]})
    wait_until("the object has expired", lambda: not stored("old"))
    s3.delete_bucket_lifecycle(Bucket="far")
    assert set(site.proxy.requests()) == {f"CONNECT {url.removeprefix('http://')}"}  # The proxy sees no signed request.

    site.worker("w2", "--config", site.path / "node.conf", "--token-file", site.path / "m1/worker.token", "--runtime", "process")
    wait_until("the worker has registered", lambda: ecs.list_container_instances()["containerInstanceArns"])
    ecs.register_task_definition(
        family="fill", volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{"name": "main", "image": "none", "memory": 64, "command": ["sh", "-c", "env >data/variables"],
                               "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
    task = wait_until("the task is placed", lambda: ecs.run_task(taskDefinition="fill")["tasks"])[0]["taskArn"]
    wait_until("the task has ended", lambda: ecs.describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "STOPPED")
    assert site.proxy.url not in (site.path / "w2/volumes/data/variables").read_text()
    secrets.create_secret(Name="restic", SecretString=json.dumps({
        "RESTIC_PASSWORD": "password", "AWS_ACCESS_KEY_ID": keys["accessKey"], "AWS_SECRET_ACCESS_KEY": keys["secretKey"]}))
    site.run_cais("m1", "volumes", "backup", "data", "--repository", f"s3:{url}/far/restic", "--secret", "restic", "--create-repository")
    assert stored("restic/snapshots/")

    site.export_recovery_key()
    site.run_cais("m1", "settings", "set", "backup-schedule=1s", "backup-copy=far:far/copies", f"backup-rclone-config={site.path}/rclone.conf")
    wait_until("rclone has copied a backup", lambda: any(key.endswith(".backup") for key in stored("copies/")))


def test_variables_alone_divert_nothing_that_works(site):
    site.environment["m1"] = {"https_proxy": site.proxy.url, "http_proxy": site.proxy.url, "no_proxy": "", "NO_PROXY": ""}
    site.bootstrap("m1", "a", "--notify", NAME, "--oidc-issuers", f"{site.https}/issuer", "--oidc-authority", site.web.authority)
    site.leader()
    wait_for_request(site, "GET /issuer/.well-known/openid-configuration")  # There is no direct route.
    assert check_health(site, "HTTP").startswith("Failure")
    assert set(site.proxy.requests()) == {f"CONNECT {NAME}:{site.web.port}"}
