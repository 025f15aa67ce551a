"""As on ECS, a program in a task finds its role's credentials and the API, and has the role's permissions."""
import json
import re
import subprocess

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own

TRUST = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Principal": {"Service": "ecs-tasks.amazonaws.com"}, "Action": "sts:AssumeRole"}]}
MAY = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": ["ecs:ListClusters", "ecs:DescribeClusters"], "Resource": "*"},
    {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}}]}

# The task's program. Debian's botocore is older than AWS_ENDPOINT_URL, so the endpoint is passed explicitly.
PROGRAM = """
import http.client, os, socket, urllib.parse
import boto3, botocore.auth, botocore.awsrequest, botocore.config, botocore.exceptions, botocore.httpsession

url = os.environ["AWS_ENDPOINT_URL"]

def client(service, **more):
    config = botocore.config.Config(retries={"mode": "standard", "total_max_attempts": 10})
    return boto3.session.Session(**more).client(service, endpoint_url=url, config=config)

def refusal(call, **request):
    try:
        return f"allowed: {call(**request)}"
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]

def status(method, path, **headers):
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=120)
    connection.request(method, path, "{}" if method == "POST" else None, headers)
    return connection.getresponse().status

def check_role(role):
    task = os.environ["CAIS_TASK_ID"]
    arn = client("sts").get_caller_identity()["Arn"]
    assert arn == f"arn:aws:sts::000000000000:assumed-role/{role}/{task}", arn
    ecs = client("ecs")
    assert ecs.list_clusters()["clusterArns"]
    assert refusal(ecs.create_cluster, clusterName="mine") == "AccessDeniedException"
    others = {"aws_access_key_id": "lab", "aws_secret_access_key": "lab"}
    assert refusal(client("ecs", **others).list_clusters) == "UnrecognizedClientException"
    assert (status("GET", "/metrics"), status("GET", "/cais/status")) == (403, 403)
    assert status("POST", "/", **{"X-Amz-Target": "Cais.ListTokens"}) in (400, 403)

def check_old_clients():
    os.environ["HTTPS_PROXY"] = "http://127.0.0.1:1"  # A call to AWS fails here.
    for region in ("us-east-1", "eu-west-1"):
        for service in ("ecs", "iam", "s3", "sts", "dynamodb"):
            assert boto3.client(service, region).meta.endpoint_url == url, service
    assert boto3.client("ecs").list_clusters()["clusterArns"]
    assert refusal(boto3.client("iam").list_roles) == "AccessDenied"
    # Version 1 of the aws CLI passes this endpoint.
    assert refusal(boto3.client("rds", endpoint_url="https://rds.amazonaws.com").describe_db_instances) == "AccessDenied"
    assert boto3.client("s3", endpoint_url="https://store.example").generate_presigned_url(
        "get_object", {"Bucket": "shop", "Key": "k"}).startswith("https://store.example/shop/k?")

def refuses(service, target):
    # Errors of the server are no refusal.
    asked = botocore.awsrequest.AWSRequest("POST", url + "/", data="{}", headers={
        "X-Amz-Target": target, "Content-Type": "application/x-amz-json-1.1"})
    credentials = boto3.session.Session().get_credentials().get_frozen_credentials()
    botocore.auth.SigV4Auth(credentials, service, "us-east-1").add_auth(asked)
    return 400 <= botocore.httpsession.URLLib3Session().send(asked.prepare()).status_code < 500

def call_all(operations, allowed):
    done = {target for service, target in operations if not refuses(service, target)}
    assert done == allowed, done

def knock(ports):
    # Its network's gateway is its machine.
    gateway = next(fields[2] for fields in map(str.split, open("/proc/net/route")) if fields[1] == "00000000")
    machine = ".".join(str(part) for part in reversed(bytes.fromhex(gateway)))
    socket.create_connection(("169.254.170.2", 80), 120).close()
    for host in (machine, "169.254.170.2"):
        for port in ports:
            try:
                socket.create_connection((host, port), 0.3).close()
            except OSError:
                continue
            raise AssertionError(f"{host}:{port} is open")

def go_on():
    client("ecs").list_clusters()
    print("has credentials", flush=True)
    # Each round is a new process: it asks its worker for credentials, and the API for clusters.
    while not any(arn.endswith("/enough") for arn in client("ecs").list_clusters()["clusterArns"]):
        pass
"""


def make_role(lab, name, may=MAY):
    iam = lab.client(service="iam")
    arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="look", PolicyDocument=json.dumps(may))
    return arn


def register(lab, name, role, program, image="any", **more):
    container = {"name": "main", "image": image, "memory": 256, "command": ["/usr/bin/python3", "-c", PROGRAM + program]}
    if image != "any":
        container["mountPoints"] = [{"sourceVolume": "usr", "containerPath": "/usr", "readOnly": True}]
        more["volumes"] = [{"name": "usr", "host": {"sourcePath": "/usr"}}]
    lab.client().register_task_definition(family=name, taskRoleArn=role, containerDefinitions=[container], **more)


def run(lab, name):
    network = {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}
    more = {"networkConfiguration": network} if name == "awsvpc" else {}
    (task,) = lab.client().run_task(taskDefinition=name, **more)["tasks"]
    return task["taskArn"]


def ends_well(lab, arn):
    def stopped():
        (task,) = lab.client().describe_tasks(tasks=[arn])["tasks"]
        return task if task["lastStatus"] == "STOPPED" else None
    task = wait_until("the program has ended", stopped)
    said = lab.run_cais("logs", "--dir", lab.directory, arn)
    assert task["containers"][0].get("exitCode") == 0, f"{task}\n{said.stdout}{said.stderr}"


def test_a_process_has_its_role(lab):
    lab.client().create_cluster()
    register(lab, "plain", make_role(lab, "looker"), "check_role('looker')")
    ends_well(lab, run(lab, "plain"))


def test_clients_that_ignore_the_endpoint_variable_reach_the_lab(lab):
    lab.client().create_cluster()
    role = make_role(lab, "old-clients")
    register(lab, "old", role, "check_old_clients()")
    ends_well(lab, run(lab, "old"))

    def data_path(**variables):
        environment = [{"name": name, "value": value} for name, value in variables.items()]
        lab.client().register_task_definition(family="shown", containerDefinitions=[
            {"name": "main", "image": "any", "memory": 32, "environment": environment, "command": ["/bin/sh", "-c", "echo $AWS_DATA_PATH"]}])
        ends_well(lab, task := run(lab, "shown"))
        return lab.run_cais("logs", "--dir", lab.directory, task).stdout.strip()
    assert re.fullmatch("/own:/.*/aws-data-host", data_path(AWS_DATA_PATH="/own"))
    assert data_path(AWS_IGNORE_CONFIGURED_ENDPOINT_URLS="true") == data_path(AWS_ENDPOINT_URL="http://store.example") == ""


# Saves the response from $1 in the file $2. Python would take longer to start than the leader takes to commit.
QUICK_GET = r"""url=${1#http://}; host=${url%%/*}
exec 3<>"/dev/tcp/${host%:*}/${host#*:}"
printf 'GET /%s HTTP/1.0\r\nHost: %s\r\n\r\n' "${url#*/}" "$host" >&3
cat <&3 >"$2.new" && mv "$2.new" "$2"
"""
ASKED_FIRST = {"credentials": ("$AWS_CONTAINER_CREDENTIALS_FULL_URI", "AccessKeyId"),
               "protection": ("$ECS_AGENT_URI/task-protection/v1/state", "TASK_NOT_VALID")}  # The task is known, but belongs to no service.


@pytest.mark.parametrize("name", ASKED_FIRST)
def test_a_task_is_known_from_its_first_moment(lab, tmp_path, name):
    url, wanted = ASKED_FIRST[name]
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family=name, taskRoleArn=make_role(lab, name), containerDefinitions=[{
        "name": "main", "image": "any", "memory": 64,
        "command": ["/bin/bash", "-c", f'set -- "{url}" "{tmp_path}/$CAIS_TASK_ID"; {QUICK_GET}']}])
    for _ in range(3):
        told = tmp_path / ecs.run_task(taskDefinition=name)["tasks"][0]["taskArn"].rpartition("/")[2]
        assert wanted in wait_until("it was answered", told.read_text)  # An API read would make the leader commit.


# For each service in docs/reference/api-coverage.md, which matches the program: how requests are signed and name their operation.
SERVICES = {
    "ECS": ("ecs", "AmazonEC2ContainerServiceV20141113."), "Secrets Manager": ("secretsmanager", "secretsmanager."),
    "Systems Manager: parameters": ("ssm", "AmazonSSM."),
    "Application Auto Scaling": ("application-autoscaling", "AnyScaleFrontendService."),
    "Cloud Map": ("servicediscovery", "Route53AutoNaming_v20170314."), "STS": ("sts", "AWSSecurityTokenServiceV20110615."),
    "EC2": ("ec2", "AmazonEC2."), "Elastic Load Balancing": ("elasticloadbalancing", "ElasticLoadBalancing_v10."),
    "Certificate Manager": ("acm", "CertificateManager."), "CodeDeploy": ("codedeploy", "CodeDeploy_20141006."),
    "Route 53": ("route53", "AWSDnsV20130401."),
    "Elastic Container Registry": ("ecr", "AmazonEC2ContainerRegistry_V20150921."),
    "Identity and Access Management": ("iam", "AWSIdentityManagementV20100508."),
    "CloudTrail": ("cloudtrail", "CloudTrail_20131101."), "CloudWatch": ("monitoring", "GraniteServiceVersion20100801."),
    "CloudWatch Logs": ("logs", "Logs_20140328."), "SNS": ("sns", "AmazonSimpleNotificationService."),
    "SQS": ("sqs", "AmazonSQS."), "EventBridge": ("events", "AWSEvents."), "Scheduler": ("scheduler", "AWSChronosService."),
    "Fault Injection Service": ("fis", "FaultInjectionSimulator."), "KMS": ("kms", "TrentService."),
    "EFS": ("elasticfilesystem", "MagnolioAPIService_v20150201."), "RDS": ("rds", "AmazonRDSv19."),
    "Auto Scaling": ("autoscaling", "AutoScaling_2011_01_01."),
}


def operations():
    """Return all operations that Cais serves, as (signing name, target), including those that only an operator may call."""
    served = []
    for section in (harness.ROOT / "docs" / "reference/api-coverage.md").read_text().split("\n## ")[1:]:
        heading, names = section.split("\n\n")[:2]
        service, target = SERVICES[heading.strip()]
        served += [(service, target + name) for name in names.rstrip(".\n").split(", ")]
    messages = re.findall(r"^message (\w+)Request ", (harness.ROOT / "proto" / "operator.proto").read_text(), re.M)
    return served + [("ecs", f"Cais.{name}") for name in messages]


def test_a_task_can_call_only_what_its_role_allows(lab):
    lab.client().create_cluster()
    ecs = SERVICES["ECS"][1]
    allowed = {ecs + "ListClusters", ecs + "DescribeClusters", SERVICES["STS"][1] + "GetCallerIdentity"}
    allowed.add("AmazonSSM.ResumeSession")  # It only echoes its request, to end session-manager-plugin.
    register(lab, "all", make_role(lab, "curious"), f"call_all({operations()!r}, {allowed!r})")
    ends_well(lab, run(lab, "all"))


def test_a_task_goes_on_while_the_leader_is_killed(lab):
    ecs = lab.client()
    ecs.create_cluster()
    register(lab, "lasting", make_role(lab, "lasting"), "go_on()")
    arn = run(lab, "lasting")
    wait_until("its worker keeps credentials", lambda: "has credentials" in lab.run_cais("logs", "--dir", lab.directory, arn).stdout)
    for _ in range(2):
        leader, others = lab.leader(), lab.followers()
        lab.cais("kill", leader)
        lab.leader(among=others)
        lab.cais("start", leader)
        wait_until("the killed manager runs", lambda: lab.managers()[leader]["state"] == "running")
    ecs.create_cluster(clusterName="enough")
    ends_well(lab, arn)


def listeners():
    """Return all listening ports on this machine, including those of the lab's managers and workers."""
    said = subprocess.run(["ss", "-H", "-l", "-t", "-n"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return sorted({int(line.split()[3].rpartition(":")[2]) for line in said.splitlines()})


def test_containers_have_their_roles(tmp_path):
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)
    # Python is the machine's own, below /usr.
    image = container_images.make_image(tmp_path / "python", layers=[
        container_images.layer(links={"lib": "usr/lib", "lib64": "usr/lib64"}, folders=("usr",))])

    def run_test():
        lab = harness.Lab(tmp_path / "lab")
        lab.up("--managers", "3", "--workers", "1", "--zones", "1", "--runtime", "runc")
        try:
            lab.client().create_cluster()
            tasks = []
            for mode in ("awsvpc", "bridge", "host"):
                program = f"check_role('role-of-{mode}')\ncheck_old_clients()" + (f"\nknock({listeners()!r})" if mode == "awsvpc" else "")
                register(lab, mode, make_role(lab, f"role-of-{mode}"), program, image, networkMode=mode)
                tasks.append(run(lab, mode))
            for task in tasks:
                ends_well(lab, task)
        finally:
            lab.down()

    on_a_machine_of_its_own(run_test)
