"""The advice about placement, roles, rules, experiments and sessions works when it is followed."""
import json
import os
import shutil
import subprocess
import urllib.error
import urllib.request

import pytest

import advice
import harness
import test_execute_command
from advice_cluster import ROLES, Flags, new_role, opened, policy, refuse, trust
from harness import wait_until

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with opened(tmp_path_factory.mktemp("cluster")) as made:
        made.add_worker("w10", "--zone", "us-east-1a")
        made.run_cais("m1", "settings", "set", "experiment-limit=100")
        yield made


@pytest.fixture
def terminal(cluster):
    return advice.Terminal(cluster.path / "m1", f"http://{cluster.api('m1')}")


# ---- placement

def unplaced(cluster, terminal, name, ecs_cluster="default", **request):
    """Create a service, and watch its events. Returns a function that waits until it has a task."""
    cluster.ecs.create_service(cluster=ecs_cluster, serviceName=name, taskDefinition=name, desiredCount=1, **request)
    terminal.read(lambda: "\n".join(event["message"] for event in cluster.ecs.describe_services(
        cluster=ecs_cluster, services=[name])["services"][0]["events"]))
    return lambda: wait_until(f"{name} has a task", lambda: cluster.ecs.list_tasks(cluster=ecs_cluster, serviceName=name)["taskArns"])


def new_worker(cluster, name, *more):
    return Flags(lambda *flags: cluster.add_worker(name, *more, *flags))


def shared(directory):
    """A local directory as the source of a file system."""
    return f"{directory},mount={subprocess.check_output(['findmnt', '-no', 'TARGET', '-T', directory], text=True).split()[0]}"


def subnet(zone):
    return {"networkConfiguration": {"awsvpcConfiguration": {"subnets": [f"subnet-us-east-1{zone}"]}}}


def test_a_cluster_without_workers(cluster, terminal):
    cluster.ecs.create_cluster(clusterName="empty")
    cluster.define("first")
    placed = unplaced(cluster, terminal, "first", "empty")
    terminal.follow("cluster by `cais worker --cluster NAME`;", NAME="empty", on=new_worker(cluster, "w11"))
    placed()


def test_fargate_without_workers(cluster, terminal):
    cluster.define("serverless", networkMode="awsvpc", cpu="256", memory="512", requiresCompatibilities=["FARGATE"])
    placed = unplaced(cluster, terminal, "serverless", launchType="FARGATE", **subnet("a"))
    terminal.follow("%s%s (cais worker --capacity-provider %s)", on=new_worker(cluster, "w12", "--zone", "us-east-1a"))
    placed()


def test_a_file_system_that_no_worker_has(cluster, terminal, tmp_path):
    """A directory stands in for the export, because the tests have no NFS server."""
    cluster.define("files", {"mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]},
                   volumes=[{"name": "v", "efsVolumeConfiguration": {"fileSystemId": "fs-shop"}}])
    placed = unplaced(cluster, terminal, "files")
    terminal.follow("systems that `cais worker --file-system fs-ID=HOST:/EXPORT`", **{"ID": "shop", "HOST:/EXPORT": shared(tmp_path)},
                    on=new_worker(cluster, "w21"))
    placed()


def test_a_pool_that_only_another_cluster_has(cluster, terminal, tmp_path):
    for name in ("with-pool", "without-pool"):
        cluster.ecs.create_cluster(clusterName=name)
    cluster.add_worker("w13", "--cluster", "with-pool", "--file-system-pool", shared(tmp_path))
    cluster.add_worker("w14", "--cluster", "without-pool")
    cluster.define("pooled", {"mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}, volumes=[
        {"name": "v", "efsVolumeConfiguration": {"fileSystemId": cluster.aws("efs").create_file_system()["FileSystemId"]}}])
    placed = unplaced(cluster, terminal, "pooled", "without-pool")
    terminal.follow("API need `cais worker --file-system-pool`,", more=shared(tmp_path), on=new_worker(cluster, "w20", "--cluster", "without-pool"))
    placed()


# ---- roles of tasks

def test_a_task_gets_credentials_when_its_role_is_repaired(cluster, terminal):
    iam = cluster.aws("iam")
    iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust("ecs-tasks"))
    cluster.define("app", taskRoleArn=f"{ROLES}app")
    task = cluster.start_task("app")["taskArn"][-32:]
    variables = dict(line.split("=", 1) for line in terminal.run(f"cais exec --dir {terminal.directory} {task} env </dev/null").splitlines())
    url = variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"]
    assert url.startswith("http://127.")

    def credentials():
        request = urllib.request.Request(url, headers={"Authorization": variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN", "")})
        try:
            return urllib.request.urlopen(request, timeout=harness.HANG_S).read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    iam.delete_role(RoleName="app")
    terminal.read(credentials)
    terminal.follow("it with `aws iam create-role`.", more=new_role("app", "events"))
    terminal.follow("it. Use `aws iam update-assume-role-policy`", more=f"--role-name app --policy-document '{trust('ecs-tasks')}'")
    wait_until("it has credentials", lambda: "SecretAccessKey" in credentials())


def test_a_deleted_execution_role(cluster, terminal):
    iam, secret = cluster.aws("iam"), cluster.aws("secretsmanager").create_secret(Name="key", SecretString="x")["ARN"]
    iam.create_role(RoleName="starter", AssumeRolePolicyDocument=trust("ecs-tasks"))
    cluster.define("started", {"secrets": [{"name": "X", "valueFrom": secret}]}, executionRoleArn=f"{ROLES}starter")
    iam.delete_role(RoleName="starter")
    terminal.show(cluster.start_task("started")["stoppedReason"])
    terminal.follow("was deleted (aws iam create-role)", more=new_role("starter", "ecs-tasks"))
    iam.put_role_policy(RoleName="starter", PolicyName="read", PolicyDocument=policy(Action="secretsmanager:GetSecretValue", Resource=secret))
    assert cluster.start_task("started")["lastStatus"] == "RUNNING"


# ---- rules

def test_targets_that_refuse_their_events(cluster, terminal):
    events, sqs, sns = (cluster.aws(name) for name in ("events", "sqs", "sns"))

    def new_queue(name):
        url = sqs.create_queue(QueueName=name)["QueueUrl"]
        sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy(Action="sqs:SendMessage", Principal="*", Resource="*")})
        return url, sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]

    def receive(url):
        (message,) = wait_until("a message", lambda: sqs.receive_message(QueueUrl=url, MessageAttributeNames=["All"]).get("Messages"))
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        return message

    def send():
        events.put_events(Entries=[{"Source": "shop", "DetailType": "order", "Detail": "{}"}])

    def fails(**target):
        events.put_targets(Rule="orders", Targets=[{"Id": "one", "DeadLetterConfig": {"Arn": dead_arn}, "RetryPolicy": {"MaximumRetryAttempts": 0}, **target}])
        send()
        terminal.show(receive(dead)["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"])

    (dead, dead_arn), (orders, orders_arn) = new_queue("dead"), new_queue("orders")
    events.put_rule(Name="orders", EventPattern=json.dumps({"source": ["shop"]}))
    fails(Arn=orders_arn, RoleArn=f"{ROLES}sender")
    terminal.follow("role %.200s: aws iam create-role.", more=new_role("sender", "ecs-tasks"))
    cluster.aws("iam").put_role_policy(RoleName="sender", PolicyName="send", PolicyDocument=policy(Action="sqs:SendMessage", Resource="*"))
    fails(Arn=orders_arn, RoleArn=f"{ROLES}sender")
    terminal.follow("Service %s: aws iam update-assume-role-policy.", more=f"--role-name sender --policy-document '{trust('events')}'")
    send()
    receive(orders)

    topic = sns.create_topic(Name="orders")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=orders_arn)
    fails(Arn=topic)
    allowed = policy(Action="sns:Publish", Principal={"Service": "events.amazonaws.com"}, Resource=topic)
    terminal.follow("to %s: aws sns set-topic-attributes --attribute-name Policy.", more=f"--topic-arn {topic} --attribute-value '{allowed}'")
    send()
    receive(orders)

    fails(Arn="arn:aws:logs:us-east-1:000000000000:log-group:orders")
    terminal.follow("not exist: aws logs create-log-group.", more="--log-group-name orders")
    send()
    wait_until("it is logged", lambda: cluster.aws("logs").filter_log_events(logGroupName="orders")["events"])


# ---- experiments

class Experiments:
    WAIT = {"actionId": "aws:fis:wait", "parameters": {"duration": "PT30M"}}

    def __init__(self, cluster, terminal):
        self.fis, self.terminal = cluster.aws("fis"), terminal

    def template(self, action=WAIT, target=None, role="chaos", **more):
        self.id = self.fis.create_experiment_template(**{
            "description": "x", "roleArn": f"{ROLES}{role}", "stopConditions": [{"source": "none"}], "actions": {"one": action},
            "targets": {"some": {"selectionMode": "ALL", **target}} if target else {}, **more})["experimentTemplate"]["id"]

    def start(self):
        return self.fis.start_experiment(experimentTemplateId=self.id)["experiment"]["id"]

    def reaches(self, status):
        """Start the template, and put the reasons of the experiment and its action on the screen."""
        started = self.start()
        shown = wait_until("it has begun or failed", lambda: (now := self.fis.get_experiment(id=started)["experiment"]) and (
            now["state"]["status"] in ("failed", "cancelled") or now["actions"]["one"]["state"]["status"] in ("running", "completed")) and now)
        assert shown["state"]["status"] == status, shown
        self.terminal.read(lambda: f"{shown['state'].get('reason')}\n{shown['actions']['one']['state'].get('reason')}")

    def stop_all(self):
        def running():
            return [each["id"] for each in self.fis.list_experiments()["experiments"] if each["state"]["status"] not in ("failed", "cancelled", "stopped", "completed")]
        for each in running():
            self.fis.stop_experiment(id=each)
        wait_until("none runs", lambda: not running())


@pytest.fixture(scope="module")
def chaos_role(cluster):
    cluster.aws("iam").create_role(RoleName="chaos", AssumeRolePolicyDocument=trust("fis"))
    cluster.aws("iam").put_role_policy(RoleName="chaos", PolicyName="all", PolicyDocument=policy(Action=["ec2:*", "ecs:*", "logs:*"], Resource="*"))


@pytest.fixture
def experiments(cluster, terminal, chaos_role):
    made = Experiments(cluster, terminal)
    yield made
    made.stop_all()


def test_too_many_experiments(terminal, experiments):
    experiments.template()
    first, *_ = [experiments.start() for _ in range(5)]
    refuse(terminal, experiments.start)
    terminal.follow("one with aws fis stop-experiment.", more=f"--id {first}")
    wait_until("another starts", experiments.start)


def test_the_safety_lever(terminal, experiments):
    """Debian's aws CLI is older than the lever, so this uses the one in PATH."""
    newer = advice.Terminal(**terminal.aws_keys, HOME=os.environ["HOME"], AWS_DEFAULT_REGION=harness.REGION, AWS_CONFIG_FILE=os.devnull,
                            AWS_SHARED_CREDENTIALS_FILE=os.devnull, AWS_EC2_METADATA_DISABLED="true", AWS_PAGER="")
    newer.run_aws = lambda command: newer.run_in_shell(f"{command} --endpoint-url {terminal.endpoint}", {})
    if "invalid choice" in newer.run("aws fis get-safety-lever --id default", succeeds=None).lower():
        pytest.skip(f"{shutil.which('aws')} is older than the safety lever")
    newer.run("aws fis update-safety-lever-state --id default --state status=engaged,reason=outage")
    experiments.template()
    experiments.reaches("cancelled")
    terminal.follow("is engaged (aws fis update-safety-lever-state):", more="--id default --state status=disengaged,reason=over", on=newer)
    experiments.reaches("running")


def test_an_experiment_without_its_log_group_rights_and_alarm(cluster, terminal, experiments):
    cluster.aws("iam").create_role(RoleName="weak", AssumeRolePolicyDocument=trust("fis"))
    experiments.template(role="weak", logConfiguration={
        "logSchemaVersion": 2, "cloudWatchLogsConfiguration": {"logGroupArn": "arn:aws:logs:us-east-1:000000000000:log-group:reports:*"}},
        stopConditions=[{"source": "aws:cloudwatch:alarm", "value": "arn:aws:cloudwatch:us-east-1:000000000000:alarm:errors"}])
    refuse(terminal, experiments.start)
    terminal.follow("group %s: aws logs create-log-group.", more="--log-group-name reports")
    refuse(terminal, experiments.start)
    terminal.follow("more rights (aws iam put-role-policy):",
                    more=f"--role-name weak --policy-name log --policy-document '{policy(Action='logs:CreateLogDelivery', Resource='*')}'")
    experiments.reaches("failed")
    terminal.follow("not exist: aws cloudwatch put-metric-alarm.", more=(
        "--alarm-name errors --namespace Shop --metric-name Errors --statistic Sum --period 60 --evaluation-periods 1 --threshold 1 "
        "--comparison-operator GreaterThanThreshold --treat-missing-data notBreaching"))
    cluster.aws("cloudwatch").set_alarm_state(AlarmName="errors", StateValue="OK", StateReason="All is well.")
    experiments.reaches("running")


def test_a_cluster_with_nothing_to_drain(cluster, terminal, experiments):
    arn = cluster.ecs.create_cluster(clusterName="drained")["cluster"]["clusterArn"]
    cluster.add_worker("w15", "--cluster", "drained")
    cluster.run_cais("m1", "workers", "drain", "w15")
    experiments.template({"actionId": "aws:ecs:drain-container-instances", "targets": {"Clusters": "some"},
                          "parameters": {"drainagePercentage": "100", "duration": "PT30M"}}, {"resourceType": "aws:ecs:cluster", "resourceArns": [arn]})
    experiments.reaches("failed")
    assert any("w15" in line and "draining" in line.lower() for line in terminal.follow("to drain: cais workers.").splitlines())
    cluster.run_cais("m1", "workers", "activate", "w15")
    experiments.reaches("running")


def test_a_reclaimed_spot_worker(cluster, terminal, experiments):
    cluster.add_worker("w16", "--capacity-provider", "FARGATE_SPOT")
    experiments.template({"actionId": "aws:ec2:send-spot-instance-interruptions", "targets": {"SpotInstances": "some"},
                          "parameters": {"durationBeforeInterruption": "PT2M"}},
                         {"resourceType": "aws:ec2:spot-instance", "resourceArns": ["arn:aws:ec2:us-east-1:000000000000:instance/w16"]})
    experiments.reaches("running")
    experiments.stop_all()
    reclaimed = terminal.refresh
    experiments.reaches("failed")
    terminal.follow("is ACTIVE: cais workers activate.", more="w16")
    experiments.reaches("running")
    experiments.stop_all()
    terminal.read(reclaimed)
    terminal.follow("DRAINING until `cais workers activate`.", more="w16")
    assert cluster.listed("w16")["status"] == "ACTIVE"


# ---- commands in tasks

def test_a_cluster_that_records_sessions(cluster, terminal):
    cluster.ecs.create_cluster(clusterName="recorded", configuration={"executeCommandConfiguration": {"kmsKeyId": "key"}})
    cluster.add_worker("w17", "--cluster", "recorded")
    cluster.define("shell")
    task = cluster.start_task("shell", cluster="recorded", enableExecuteCommand=True)["taskArn"][-32:]
    refuse(terminal, lambda: cluster.ecs.execute_command(cluster="recorded", task=task, command="true", interactive=True))
    assert task in terminal.follow("or use `cais exec`.", more=f"{task} printenv CAIS_TASK_ID </dev/null")


@pytest.mark.skipif(not test_execute_command.PLUGIN.exists(), reason="no session-manager-plugin in E2E_SESSION_PLUGIN")
def test_more_input_than_a_session_holds(cluster, terminal, tmp_path):
    size = 6 << 20
    (tmp_path / "input").write_bytes(b"x" * size)
    cluster.define("reader")
    task = cluster.start_task("reader", enableExecuteCommand=True)["taskArn"][-32:]
    session = cluster.ecs.execute_command(task=task, command="sh -c 'stty raw -echo; echo ready; sleep 1000'", interactive=True)["session"]
    words = [test_execute_command.PLUGIN, json.dumps(session), harness.REGION, "StartSession", "", '{"Target": "ecs:a_b_c"}', terminal.endpoint]
    with subprocess.Popen(["timeout", str(harness.HANG_S), *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={
            "PATH": "/usr/bin", "HOME": str(tmp_path), "AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab", "AWS_EC2_METADATA_DISABLED": "true"}) as plugin:
        assert any(b"ready" in line for line in plugin.stdout)
        with subprocess.Popen(["cat", tmp_path / "input"], stdout=plugin.stdin):
            terminal.show(plugin.stdout.read().decode(), CAIS_DIR=str(terminal.directory))
    assert terminal.follow("command: use `cais exec`", more=f"{task} -- wc -c <{tmp_path}/input").strip() == str(size)


# ---- settings and certificates

def test_settings_that_db_instances_need(cluster, terminal, tmp_path):
    def create(name, **more):
        return lambda: cluster.aws("rds").create_db_instance(
            DBInstanceIdentifier=name, Engine="postgres", DBInstanceClass="db.t3.micro", AllocatedStorage=20, MasterUsername="ann",
            MasterUserPassword="long password", **more)

    cluster.ecs.create_cluster(clusterName="data")
    for name, zone in (("w18", "us-east-1a"), ("w19", "us-east-1b")):
        cluster.add_worker(name, "--runtime", "hollow", "--cluster", "data", "--zone", zone, "--file-system", f"fs-data={shared(tmp_path)}")
    cluster.run_cais("m1", "settings", "set", "rds-cluster=absent")
    again = refuse(terminal, create("plain"))
    terminal.follow("another with `cais settings set rds-cluster=NAME`.", NAME="data")
    again()
    again = refuse(terminal, create("zonal", MultiAZ=True))
    terminal.follow("it with `cais settings set rds-file-system=fs-ID`.", ID="data")
    assert again()["DBInstance"]["MultiAZ"]
    again = refuse(terminal, create("secret", StorageEncrypted=True))
    terminal.follow("encrypted, run `cais settings set rds-encryption=disks`.")
    assert again()["DBInstance"]["StorageEncrypted"]


def test_a_certificate_that_is_not_issued(cluster, terminal):
    cluster.run_cais("m1", "settings", "set", f"acme-server=https://127.0.0.1:{cluster.port + 9}/directory")  # Nothing listens there.
    cluster.aws("acm").request_certificate(DomainName="shop.example.com")
    terminal.watch("doctor")
    shown = terminal.follow("was requested, `aws acm describe-certificate --certificate-arn %s`")
    assert json.loads(shown)["Certificate"]["Status"] == "PENDING_VALIDATION"


def test_a_repository_that_is_to_be_encrypted(cluster):
    cluster.terminal.cais("settings set registry=http://127.0.0.1:1", succeeds=True)
    again = refuse(cluster.terminal, lambda: cluster.aws("ecr").create_repository(
        repositoryName="web", encryptionConfiguration={"encryptionType": "AES256"}))
    cluster.terminal.follow("run `cais settings set registry-encryption=disks`.")
    assert again()["repository"]["encryptionConfiguration"] == {"encryptionType": "AES256"}
