"""The advice about a manager's storage, upgrades, keys and the servers behind it works when it is followed."""
import base64
import concurrent.futures
import contextlib
import json
import re
import shutil
import signal
import urllib.error
import urllib.request

import pytest

import advice
import container_images
import harness
import managers
import object_store
import released
import test_web_identity
from advice_cluster import ROLES, Flags, opened, policy, refuse, trust
from harness import wait_until
from test_web_identity import issuer  # noqa: F401

pytestmark = pytest.mark.slow

EXPECTED_EVENTS = {"manager.crashed", "manager.begins_again", "core.failed", "storage.damaged"}


@pytest.fixture
def cluster(tmp_path):
    with opened(tmp_path) as made:
        yield made


@pytest.fixture
def bare(tmp_path):
    """No manager is started yet."""
    with contextlib.closing(managers.Managers(tmp_path)) as made:
        made.terminal = advice.Terminal(tmp_path / "m1", f"http://{made.api('m1')}")
        yield made


def restarted(cluster):
    def restart(*flags):
        cluster.stop("m1")
        cluster.start("m1", *flags)
        cluster.leader()
    return Flags(restart)


# ---- storage

def damage(cluster, name, text):
    """Change every copy of a text in a manager's database, in place."""
    with open(cluster.path / name / "state/data.mdb", "r+b") as file:
        for found in re.finditer(text, file.read()):
            file.seek(found.start())
            file.write(b"X")


def test_a_crash(cluster):
    cluster.children["m1"].send_signal(signal.SIGABRT)
    cluster.terminal.read(lambda: cluster.log("m1"))
    assert "intact" in cluster.terminal.follow("run `cais storage check %s` to verify")


def test_a_damaged_manager_is_restored_or_another_is_recovered(bare, tmp_path):
    terminal = bare.terminal
    bare.more += ["--decipher"]  # For damage().
    bare.bootstrap()
    bare.join("m2", "b")
    bare.wait_roles({"m1": "voter", "m2": "voter"})
    harness.client(terminal.endpoint).create_cluster(clusterName="precious")
    wait_until("both have it", lambda: not harness.absent_clusters(bare.client("m2", stale=True), ["precious"]))
    terminal.cais(f"backup {tmp_path}/saved", succeeds=False)
    terminal.follow("Run `cais recovery-key FILE` first, or", FILE=tmp_path / "recovery.key")
    bare.back_up("m1", tmp_path / "saved")
    for name in ("m1", "m2"):
        bare.stop(name)
    damage(bare, "m1", b"precious")
    bare.again("m1")
    assert bare.wait_end("m1") != 0
    terminal.show(bare.log("m1"))

    def serves(name):
        bare.leader()
        assert not harness.absent_clusters(bare.client(name), ["precious"])
        bare.stop(name)

    terminal.follow("is intact (cais storage check)", more=tmp_path / "m1", succeeds=False)
    terminal.follow("is intact (cais storage check)", more=tmp_path / "m2")
    assert bare.recover("m2")[0] == 0
    bare.again("m2")
    serves("m2")

    shutil.rmtree(tmp_path / "m1")
    terminal.show(terminal.follow("a backup (cais restore),", more=f"{tmp_path}/saved {tmp_path}/m1"))
    assert "any-key" in terminal.screen and "any-key" in terminal.follow("restored (see `cais restore --help`)")
    bare.bootstrap()
    serves("m1")


def test_a_scheduled_backup_of_a_damaged_state(cluster):
    cluster.aws("ssm").put_parameter(Name="precious", Value="x", Type="String")
    cluster.more += ["--decipher"]  # For damage().
    restarted(cluster).start()  # This commits the record.
    damage(cluster, "m1", b"precious")
    cluster.run_cais("m1", "settings", "set", "backup-schedule=10s")
    cluster.terminal.watch("backups")
    assert "DAMAGED" in cluster.terminal.follow("damaged: see `cais storage check DIR`", DIR=cluster.path / "m1", succeeds=False)


# ---- upgrades

def test_a_leader_that_does_not_respond(bare):
    bare.bootstrap("m1", "a", "--voters", 1)
    bare.leader()
    bare.join("m2", "b")
    bare.wait_roles({"m1": "voter", "m2": "standby"})
    terminal = advice.Terminal(bare.path / "m2")
    bare.children["m1"].send_signal(signal.SIGSTOP)
    terminal.cais("doctor", succeeds=None)
    bare.children["m1"].send_signal(signal.SIGCONT)
    assert "m1" in terminal.follow("seconds: see `cais managers list`.")


@pytest.fixture
def killed(tmp_path):
    with contextlib.closing(released.State(tmp_path, released.TOOLS / "0.3.0" / "killed")) as made:
        made.open_directory("--any-key")
        yield made


def test_an_open_role_that_an_old_release_accepted(killed):
    terminal = advice.Terminal(killed.path / "m1", f"http://{killed.api('m1')}")
    terminal.watch("doctor")
    ours = policy(Action="sts:AssumeRoleWithWebIdentity", Principal={"Federated": "arn:aws:iam::000000000000:oidc-provider/gitlab.com"},
                  Condition={"StringLike": {"gitlab.com:sub": "project_path:shop/*"}})
    terminal.follow("condition, with `aws iam update-assume-role-policy`", more=f"--role-name open-3 --policy-document '{ours}'")
    assert "gitlab.com" not in terminal.refresh()


# ---- rules and experiments

def test_more_targets_than_the_doctor_checks(cluster):
    events, queue = cluster.aws("events"), "arn:aws:sqs:us-east-1:000000000000:jobs"
    cluster.aws("iam").create_role(RoleName="sender", AssumeRolePolicyDocument=trust("events"))
    cluster.aws("iam").put_role_policy(RoleName="sender", PolicyName="send", PolicyDocument=policy(Action="sqs:SendMessage", Resource=queue))
    cluster.aws("sqs").create_queue(QueueName="jobs")

    def add_rule(number):
        events.put_rule(Name=f"r{number}", EventPattern=json.dumps({"source": ["shop"]}))
        events.put_targets(Rule=f"r{number}", Targets=[{"Id": name, "Arn": queue, "RoleArn": f"{ROLES}sender"} for name in "abcde"])

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(add_rule, range(2001)))
    cluster.terminal.watch("doctor")
    shown = cluster.terminal.follow("roles with `aws iam simulate-principal-policy`.",
                                    more=f"--policy-source-arn {ROLES}sender --action-names sqs:SendMessage --resource-arns {queue}")
    assert json.loads(shown)["EvaluationResults"][0]["EvalDecision"] == "allowed"


def test_an_experiment_that_would_leave_no_majority(bare):
    terminal = bare.terminal
    bare.more = ["--fault-injection", "--experiment-limit", 100]
    bare.three()
    bare.client("m1").create_cluster()
    bare.worker("w10", "--zone", "m2", "--fault-injection", "--token-file", bare.path / "m1/worker.token")
    wait_until("it is connected", lambda: "connected" in terminal.cais("workers list", succeeds=True))
    iam, fis = (harness.client(terminal.endpoint, name) for name in ("iam", "fis"))
    iam.create_role(RoleName="chaos", AssumeRolePolicyDocument=trust("fis"))
    iam.put_role_policy(RoleName="chaos", PolicyName="all", PolicyDocument=policy(Action="ec2:*", Resource="*"))
    template = fis.create_experiment_template(
        description="x", roleArn=f"{ROLES}chaos", stopConditions=[{"source": "none"}],
        targets={"zone": {"resourceType": "aws:ec2:instance", "selectionMode": "ALL", "filters": [{"path": "Placement.AvailabilityZone", "values": ["m2"]}]}},
        actions={"cut": {"actionId": "aws:ec2:stop-instances", "targets": {"Instances": "zone"}, "parameters": {"startInstancesAfterDuration": "PT1M"}}})

    def outcome():
        started = fis.start_experiment(experimentTemplateId=template["experimentTemplate"]["id"])["experiment"]["id"]
        return wait_until("it runs or fails", lambda: (now := fis.get_experiment(id=started)["experiment"]) and (
            now["state"]["status"] == "failed" or now["actions"]["cut"]["state"]["status"] == "running") and now["state"])

    bare.kill("m3")
    wait_until("it is missed", lambda: harness.exposed(bare.api("m1"))['cais_managers_reachable{role="voter"}'] == 2)
    reason = outcome()["reason"]
    terminal.read(lambda: reason)
    endpoints = ",".join(f"http://{bare.api(name)}" for name in ("m1", "m2", "m3"))
    shown = terminal.follow("not answer: cais status.", more=f"--endpoint {endpoints}", succeeds=None)
    assert re.search(r"(?m)^m2 ", shown) and not re.search(r"(?m)^m3 ", shown) and bare.api("m3") in shown, shown
    bare.again("m3")
    wait_until("it runs", lambda: outcome()["status"] == "running", every=1)


# ---- keys and tokens

def test_unknown_keys(bare):
    terminal = bare.terminal
    bare.signing = []
    bare.bootstrap()
    bare.leader()

    def identity(**keys):
        return bare.client("m1", service="sts", keys=keys).get_caller_identity

    refuse(terminal, identity(**harness.KEYS))
    printed = terminal.follow("one with `cais keys create`", more="ann")
    keys = {name: re.search(rf"(?i){name}\W+?([\w/+]{{16,}})", printed)[1] for name in harness.KEYS}
    bare.client("m1", service="iam", keys=keys).create_role(RoleName="ops", AssumeRolePolicyDocument=policy(
        Action="sts:AssumeRole", Principal={"AWS": "arn:aws:iam::000000000000:root"}))

    refuse(terminal, identity(aws_access_key_id="ASIA" + "A" * 16, aws_secret_access_key="x", aws_session_token="x"))
    terminal.aws_keys = {name.upper(): value for name, value in keys.items()}
    session = json.loads(terminal.follow("one with `aws sts assume-role`.", more=f"--role-arn {ROLES}ops --role-session-name ann"))["Credentials"]
    assert identity(aws_access_key_id=session["AccessKeyId"], aws_secret_access_key=session["SecretAccessKey"],
                    aws_session_token=session["SessionToken"])()["Arn"].endswith("ops/ann")


def test_an_issuer_that_is_not_allowed(cluster, issuer):  # noqa: F811
    iam = cluster.aws("iam")
    provider = iam.create_open_id_connect_provider(Url=issuer.url(), ThumbprintList=[], ClientIDList=[test_web_identity.AUDIENCE])
    iam.create_role(RoleName="ci", AssumeRolePolicyDocument=test_web_identity.trust({"Federated": provider["OpenIDConnectProviderArn"]}))
    again = refuse(cluster.terminal, lambda: cluster.aws("sts").assume_role_with_web_identity(
        RoleArn=f"{ROLES}ci", RoleSessionName="job", WebIdentityToken=issuer.token()))
    cluster.terminal.follow("issuer: see `cais settings set oidc-issuers=URL`.", URL=issuer.url(), more=f"oidc-authority={issuer.path}/ca.pem")
    wait_until("the role is assumed", lambda: not test_web_identity.error_of(again))


# ---- the registry and the object store

@pytest.mark.skipif(container_images.missing() is not None, reason=str(container_images.missing()))
def test_the_registry(cluster, tmp_path):
    terminal, registry = cluster.terminal, container_images.Registry(tmp_path / "registry", "ann", "secret")

    def request(path, password, method="GET"):
        """Return the status, and put the response on the screen."""
        login = base64.b64encode(f"AWS:{password}".encode()).decode()
        try:
            response = urllib.request.urlopen(urllib.request.Request(
                f"{terminal.endpoint}/v2/{path}", method=method, headers={"Authorization": f"Basic {login}"}), timeout=harness.HANG_S)
        except urllib.error.HTTPError as error:
            response = error
        terminal.show(response.read().decode())
        return response.status

    cluster.aws("ecr").create_repository(repositoryName="web")
    request("", "a guess")
    password = terminal.follow("AWS from `aws ecr get-login-password`.").strip()
    assert request("", password) == 200
    request("_catalog", password)
    assert '"web"' in terminal.follow("repositories with `aws ecr describe-repositories`.")

    login = tmp_path / "login"
    login.touch(0o600)
    login.write_text("ann:secret\n")
    registry.start()
    try:
        request("web/blobs/uploads/", password, "POST")
        terminal.follow("one with `cais manager --registry URL`.", URL=f"http://{registry.address}", more=f"--registry-login {login}", on=restarted(cluster))
        wait_until("a push begins", lambda: request("web/blobs/uploads/", password, "POST") == 202)
    finally:
        registry.stop()

    terminal.cais(f"settings set registry=http://{registry.address} registry-login={login}", succeeds=True)
    login.unlink()
    restarted(cluster).start()
    terminal.read(lambda: cluster.log("m1"))
    wait_until("it names the file and the problem", lambda: re.search(
        rf"{login}.*No such file", terminal.follow('error="%s" help="see cais settings list"', succeeds=None)))


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    made = object_store.Store(tmp_path_factory.mktemp("store"))
    try:
        made.start()
        yield {"URL": made.url, "FILE": made.environment["CAIS_S3_KEYS"]}
    finally:
        made.stop()


@object_store.needed
def test_a_cluster_without_an_object_store(cluster, store):
    again = refuse(cluster.terminal, cluster.aws("s3").list_buckets)
    cluster.terminal.follow("own store: cais manager --s3 URL --s3-keys FILE.", **store, on=restarted(cluster))
    wait_until("S3 is served", again)


@object_store.needed
def test_a_lab_without_an_object_store(fresh_lab, cluster, store, monkeypatch):
    monkeypatch.setenv("CAIS_LAB_WEED", "off")
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "hollow")
    terminal = advice.Terminal(fresh_lab.directory, CAIS_LAB_DIR=fresh_lab.directory)
    again = refuse(terminal, fresh_lab.client(service="s3").list_buckets)
    terminal.follow("own, see cais manager --s3 URL --s3-keys FILE.", **store, on=restarted(cluster))
    wait_until("that manager serves S3", cluster.aws("s3").list_buckets)

    terminal.variables["PATH"] += f":{object_store.INSTALLED}/bin"
    terminal.follow("and run `cais lab down`")
    terminal.follow("and `cais lab up`. For a store")
    wait_until("the lab serves S3", again)
