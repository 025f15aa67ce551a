"""The advice in the errors of AWS's APIs works when it is followed. These errors name an operation, and the reader adds its arguments."""
import json

import botocore.exceptions
import pytest

import advice
import harness
from harness import wait_until

pytestmark = pytest.mark.slow  # Each command of the aws CLI takes half a second.

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")


@pytest.fixture
def terminal(lab):
    return advice.Terminal(lab.directory, lab.endpoint)


def refuse(terminal, call):
    """Put the error of a call on the screen, and return the call."""
    with pytest.raises(botocore.exceptions.ClientError) as raised:
        call()
    terminal.read(lambda: raised.value.response["Error"]["Message"])
    return call


def trust(service):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"Service": service}, "Action": "sts:AssumeRole"}]})


def define(lab, family, **container):
    lab.client().register_task_definition(family=family, containerDefinitions=[
        {"name": "main", "image": "none", "memory": 16, "command": ["true"], **container}])


def reason_of_end(lab, family):
    """Run a task, and return why it has stopped."""
    ecs = lab.client()
    arn = ecs.run_task(taskDefinition=family)["tasks"][0]["taskArn"]
    return wait_until("the task has ended", lambda: (task := ecs.describe_tasks(tasks=[arn])["tasks"][0])["lastStatus"] == "STOPPED" and task["stoppedReason"])


def test_secrets_and_parameters_that_a_task_lacks(lab, terminal):
    secrets = lab.client(service="secretsmanager")

    def fails(name):
        define(lab, "secret", secrets=[{"name": "X", "valueFrom": name}])
        terminal.show(reason_of_end(lab, "secret"))

    def runs():
        return "Essential container" in reason_of_end(lab, "secret")

    prefix = secrets.create_secret(Name="empty")["ARN"].rpartition(":")[0]
    fails(f"{prefix}:first")
    terminal.follow("the managers have no such secret (aws secretsmanager create-secret)", more="--name first --secret-string x")
    assert runs()
    fails(f"{prefix.replace('secretsmanager', 'ssm').removesuffix('secret')}parameter/second")
    terminal.follow("have no such parameter (aws ssm put-parameter", more="--name /second --value x --type String")
    assert runs()
    fails("third")
    terminal.follow("(aws secretsmanager create-secret), and no", more="--name third --secret-string x")
    assert runs()
    fails("fourth")
    terminal.follow("and no such parameter (aws ssm put-parameter", more="--name fourth --value x --type String")
    assert runs()
    fails("empty")
    terminal.follow("(aws secretsmanager put-secret-value", more="--secret-id empty --secret-string x")
    assert runs()
    secrets.delete_secret(SecretId="empty")
    fails("empty")
    terminal.follow("(aws secretsmanager restore-secret", more="--secret-id empty")
    assert runs()


def test_roles_and_policies(lab, terminal):
    iam = lab.client(service="iam")
    iam.create_role(RoleName="task", AssumeRolePolicyDocument=trust("ecs-tasks.amazonaws.com"))
    refuse(terminal, lambda: iam.attach_role_policy(RoleName="task", PolicyArn="arn:aws:iam::aws:policy/Nothing"))
    listed = json.loads(terminal.follow("`aws iam list-policies --scope AWS` lists"))
    iam.attach_role_policy(RoleName="task", PolicyArn=listed["Policies"][0]["Arn"])

    iam.create_user(UserName="ann")
    refuse(terminal, lambda: iam.create_login_profile(UserName="ann", Password="a long password"))
    assert "SecretAccessKey" in terminal.follow("no passwords: aws iam create-access-key", more="--user-name ann")


def test_a_rule_with_targets(lab, terminal):
    events = lab.client(service="events")
    queue = lab.client(service="sqs").create_queue(QueueName="jobs")["QueueUrl"]
    arn = lab.client(service="sqs").get_queue_attributes(QueueUrl=queue, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
    events.put_rule(Name="daily", ScheduleExpression="rate(1 day)")
    events.put_targets(Rule="daily", Targets=[{"Id": "jobs", "Arn": arn}])
    again = refuse(terminal, lambda: events.delete_rule(Name="daily"))
    terminal.follow("them first: aws events remove-targets", more="--rule daily --ids jobs")
    again()


def test_the_catalog_of_faults(lab, terminal):
    fis = lab.client(service="fis")

    def create(action, resource):
        return fis.create_experiment_template(
            description="x", roleArn="arn:aws:iam::123456789012:role/fis", stopConditions=[{"source": "none"}],
            targets={"some": {"resourceType": resource, "selectionMode": "ALL", "resourceTags": {"a": "b"}}},
            actions={"one": {"actionId": action, "targets": {"Tasks": "some"}}})

    refuse(terminal, lambda: fis.get_action(id="aws:ecs:flood"))
    assert "aws:ecs:stop-task" in terminal.follow("no action %s: see aws fis list-actions")
    refuse(terminal, lambda: fis.get_target_resource_type(resourceType="aws:ecs:boat"))
    assert "aws:ecs:task" in terminal.follow("type %s: see aws fis list-target-resource-types")
    refuse(terminal, lambda: create("aws:ecs:flood", "aws:ecs:task"))
    assert "aws:ecs:stop-task" in terminal.follow("supported: see aws fis list-actions")
    refuse(terminal, lambda: create("aws:ecs:stop-task", "aws:ecs:boat"))
    assert "aws:ecs:task" in terminal.follow("supported: see aws fis list-target-resource-types")


def test_a_namespace_that_is_missing(lab, terminal):
    define(lab, "connected")
    again = refuse(terminal, lambda: lab.client().create_service(
        serviceName="connected", taskDefinition="connected", desiredCount=0, serviceConnectConfiguration={"enabled": True, "namespace": "shop"}))
    terminal.follow("one with aws servicediscovery create-http-namespace", more="--name shop")
    again()


def test_a_log_group_that_is_missing(lab, terminal):
    define(lab, "logged", command=["sh", "-c", "for i in $(seq 600); do echo hello; sleep 1; done"],
           logConfiguration={"logDriver": "awslogs", "options": {"awslogs-group": "jobs", "awslogs-region": harness.REGION}})
    lab.client().run_task(taskDefinition="logged")
    terminal.read(lambda: (lab.directory / "w1/log").read_text())
    terminal.follow("it with aws logs create-log-group", more="--log-group-name jobs")
    wait_until("its lines arrive", lambda: lab.client(service="logs").filter_log_events(logGroupName="jobs")["events"])


def test_the_doctor_on_unhealthy_targets(lab, terminal):
    elb = lab.client(service="elbv2")
    balancer = elb.create_load_balancer(Name="shop")["LoadBalancers"][0]["LoadBalancerArn"]
    group = elb.create_target_group(Name="shop", Protocol="HTTP", Port=80)["TargetGroups"][0]["TargetGroupArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=lab.port + 9, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    define(lab, "deaf", command=["sleep", "600"], portMappings=[{"containerPort": 80}])
    lab.client().create_service(serviceName="deaf", taskDefinition="deaf", desiredCount=1, healthCheckGracePeriodSeconds=600,
                                loadBalancers=[{"targetGroupArn": group, "containerName": "main", "containerPort": 80}])
    terminal.watch("doctor")
    assert '"State"' in terminal.follow("See `aws elbv2 describe-target-health")


def test_a_db_instance_without_automated_backups(lab, terminal):
    """No worker can run the engine, so the instance never gets its first snapshot."""
    lab.client(service="rds").create_db_instance(DBInstanceIdentifier="shop", Engine="postgres", DBInstanceClass="db.t3.micro", AllocatedStorage=20,
                                                 MasterUsername="app", MasterUserPassword="long password", BackupRetentionPeriod=0)
    terminal.watch("doctor")
    terminal.follow("Run `aws rds modify-db-instance --db-instance-identifier %s --backup")
    wait_until("a snapshot is expected", lambda: "DB instance shop: it has no automated snapshot yet" in terminal.cais("doctor"))
