"""Debian's Prometheus scrapes three managers and fires Cais's alert rules, even when there is no leader."""
import json
import re
import shutil
import subprocess
import time
import urllib.request

import pytest

import harness
import managers
from harness import exposed, wait_until

pytestmark = pytest.mark.skipif(not shutil.which("prometheus"), reason="no Prometheus: deploy/install-deps")
RULES = (harness.ROOT / "deploy" / "prometheus" / "cais.rules.yml").read_text()
WEB = '{cluster="default",service="web"}'
ZONE = '{cluster="default",zone="a"}'


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


@pytest.fixture
def firing(cluster, tmp_path):
    """The summaries of the firing alerts, by name. Uses the configuration and rules in deploy/, without their delays."""
    at = f"127.0.0.1:{cluster.port + 9}"
    sample = (harness.ROOT / "deploy" / "prometheus" / "prometheus.yml").read_text()
    sample = re.sub(r"targets: .*", f"targets: {[cluster.api(name) for name in ('m1', 'm2', 'm3')]}", sample)
    sample = re.sub(r"(?m)^ +(scheme|tls_config|basic_auth): .*\n", "", sample)  # This is the managers' own machine.
    (tmp_path / "prometheus.yml").write_text(sample.replace("15s", "1s").replace("/usr/share/cais/prometheus", str(tmp_path)))
    (tmp_path / "cais.rules.yml").write_text(re.sub(r"(?m)^ +for: .*\n", "", RULES))

    def ask():
        with urllib.request.urlopen(f"http://{at}/api/v1/alerts", timeout=harness.HANG_S) as answer:
            return {each["labels"]["alertname"]: each["annotations"]["summary"] for each in json.load(answer)["data"]["alerts"]}

    with open(tmp_path / "prometheus.log", "wb") as log:
        child = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "prometheus", f"--config.file={tmp_path}/prometheus.yml", f"--web.listen-address={at}",
             f"--storage.tsdb.path={tmp_path}/tsdb"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield ask
    finally:
        child.kill()
        child.wait(harness.HANG_S)


def page(cluster, name):
    with urllib.request.urlopen(f"http://{cluster.api(name)}/metrics", timeout=harness.HANG_S) as answer:
        return answer.read().decode()


def call(cluster, action, **request):
    """One of ECS's operations that are newer than Debian's boto3."""
    status, answer = harness.Lab(cluster.path, cluster.port).post(
        json.dumps(request), f"AmazonEC2ContainerServiceV20141113.{action}", cluster.api("m1"))
    assert status == 200, answer
    return answer


def shows(cluster, name, figures):
    wait_until(f"{name} shows {figures}", lambda: figures.items() <= exposed(cluster.api(name)).items())


def test_web_has_too_few_tasks(cluster, firing, tmp_path):
    cluster.more = ["--map-mb", 256, "--backup-copy", tmp_path]
    cluster.three()
    token = ["--token-file", cluster.path / "m1" / "worker.token"]
    for name in ("w7", "w8"):
        cluster.worker(name, *token, "--memory", 100)
    ecs = cluster.client("m1")
    shows(cluster, "m2", {f"cais_workers_connected{ZONE}": 2})
    for family in ("web", "job"):
        ecs.register_task_definition(family=family, containerDefinitions=[{"name": "web", "image": "web", "memory": 80}])
    began = time.monotonic()
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=2)
    shows(cluster, "m3", {f"cais_service_tasks_desired{WEB}": 2, f"cais_service_tasks_running{WEB}": 2,
                          f"cais_service_tasks_pending{WEB}": 0, "cais_deployments_failed": 0})

    # There is no capacity for another service, so its deployment fails.
    ecs.create_service(serviceName="job", taskDefinition="job", desiredCount=1)
    (deployment,) = call(cluster, "ListServiceDeployments", service="job")["serviceDeployments"]
    call(cluster, "StopServiceDeployment", serviceDeploymentArn=deployment["serviceDeploymentArn"], stopType="ABORT")
    ecs.update_service(service="job", desiredCount=0)
    cluster.kill_worker("w8")
    cluster.run_cais("m1", "workers", "drain", "w8")
    shows(cluster, "m2", {f"cais_workers_connected{ZONE}": 1, f"cais_workers_lost{ZONE}": 1, f"cais_workers_draining{ZONE}": 1,
                          f"cais_service_tasks_running{WEB}": 1, "cais_deployments_failed": 1})

    leader = cluster.leader()
    shows(cluster, leader, {'cais_managers_reachable{role="voter"}': 3})
    # The killed worker is also counted for a while, if it sent a report before it died.
    wait_until("a worker is measured", lambda: exposed(cluster.api(leader)).get("cais_workers_measured"))
    acm = cluster.client(leader, service="acm")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "9", "-subj",
                    "/CN=example.com", "-keyout", "key.pem", "-out", "cert.pem"], cwd=cluster.path, check=True, stderr=subprocess.DEVNULL)
    acm.import_certificate(Certificate=(cluster.path / "cert.pem").read_bytes(), PrivateKey=(cluster.path / "key.pem").read_bytes())
    acm.request_certificate(DomainName="example.com")
    wait_until("the certificates are counted", lambda: "cais_acm_certificate_failed_attempts" in page(cluster, leader))
    there = set(re.findall(r"(?m)^cais_\w+", page(cluster, leader)))
    # The others exist only while a volume is in trouble (test_volume_*.py), with a replicated pool (test_replicated_pool.py),
    # or with a replicated DB instance (unit.rds_replicas).
    assert set(re.findall(r"cais_(?!db_|pool_|volume_|service_tasks_waiting)\w+", RULES)) <= there
    for name in cluster.children:
        done = subprocess.run(["promtool", "check", "metrics"], input=page(cluster, name), capture_output=True, text=True, timeout=harness.HANG_S)
        # That metric mirrors CloudWatch's DaysToExpiry. The value is also exported in seconds.
        assert done.returncode == 0 or done.stderr == 'cais_acm_certificate_days_to_expiry use base unit "seconds" instead of "days"\n', done.stderr
    figures = exposed(cluster.api("m1"))
    assert figures['cais_api_request_duration_seconds_bucket{action="CreateService",le="+Inf"}'] == 2
    assert 0 < figures['cais_api_request_duration_seconds_sum{action="CreateService"}'] < time.monotonic() - began
    assert 0 < figures["cais_state_bytes"] < figures["cais_state_limit_bytes"] == 256 << 20

    wanted = {"CaisServiceHasTooFewTasks", "CaisWorkersLost", "CaisDeploymentFailed", "CaisImportedCertificateExpiresSoon"}
    wait_until(f"{wanted} fire", lambda: wanted <= firing().keys() and firing()["CaisServiceHasTooFewTasks"].startswith(
        "web has too few tasks: it lacks 1."))

    cluster.kill(leader)
    leader = cluster.leader()
    shows(cluster, leader, {'cais_managers{role="voter"}': 3, 'cais_managers_reachable{role="voter"}': 2})
    cluster.kill(leader)
    wait_until("none leads, and web is still told", lambda: wanted | {"CaisHasNoLeader", "CaisManagerIsDown"} <= firing().keys())
