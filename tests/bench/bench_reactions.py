"""How long reactions take for which the manual or the design gives a time. Each is polled every 10 ms."""
import contextlib
import json
import os
import signal
import statistics
import time
import unittest.mock

import boto3
import botocore.exceptions

import common
import harness
import test_blue_green
import test_cut_manager
import test_remote
import test_slow_runtime
from test_balancing import haproxies
from test_shifted_traffic import Shop

ROUNDS = common.size(7, 1)
DEPLOYMENTS = common.size(2, 0)  # Each takes up to 20 s, and the end-to-end tests run one.
ALLOW = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "ecs:ListClusters", "Resource": "*"}]})


def milliseconds_until(what, condition):
    began = time.monotonic()
    harness.wait_until(what, condition, every=0.01)
    return (time.monotonic() - began) * 1000


def is_denied(client):
    try:
        client.list_clusters()
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"] == "AccessDeniedException"
    return False


def policy_ms(lab, rounds):
    """From the response to DeleteUserPolicy until every manager denies the user."""
    iam = lab.client(service="iam")
    iam.create_user(UserName="ann")
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    clients = [boto3.client("ecs", endpoint_url=f"http://{manager['api']}", region_name=harness.REGION,
                            aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
               for manager in lab.managers().values()]
    for _ in range(rounds):
        iam.put_user_policy(UserName="ann", PolicyName="list", PolicyDocument=ALLOW)
        harness.wait_until("all allow", lambda: all(client.list_clusters() for client in clients))
        iam.delete_user_policy(UserName="ann", PolicyName="list")
        yield milliseconds_until("all deny", lambda: all(map(is_denied, clients)))


def haproxy_ms(lab, shop, rounds):
    """From SIGKILL of all processes of HAProxy until the load balancer answers."""
    for _ in range(rounds):
        killed = haproxies(lab)
        for pid in killed:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        yield milliseconds_until("it answers", lambda old=set(killed): not old & set(haproxies(lab)) and harness.fetch(shop.address))
        harness.wait_until("all nodes have one again", lambda count=len(killed): len(haproxies(lab)) >= count)


def weights_ms(lab, shop, rounds):
    """From restoring edited weights until the deployment resumes."""
    def forward(weights):
        groups = [{"TargetGroupArn": group, "Weight": weight} for group, weight in zip(shop.groups, weights)]
        shop.elb.modify_listener(ListenerArn=shop.listener, DefaultActions=[{"Type": "forward", "ForwardConfig": {"TargetGroups": groups}}])

    for version in range(2, 2 + rounds):
        shop.deploy(str(version), "POST_SCALE_UP", strategy="BLUE_GREEN")
        paused = test_blue_green.wait_paused(lab, "POST_SCALE_UP")
        weights = shop.weights()
        forward((1, 1))
        test_blue_green.go_on(lab, paused)
        harness.wait_until("it waits", lambda: "somebody else has changed" in lab.service()["events"][0]["message"])
        forward(weights)
        yield milliseconds_until("it goes on", lambda: test_blue_green.newest(lab).get("lifecycleStage") != "POST_SCALE_UP")
        test_blue_green.wait_status(lab, "SUCCESSFUL")


def exec_ms(lab, rounds):
    """From SIGKILL of `cais exec` until its command has ended. A lost connection would keep the command for 30 s."""
    ecs = lab.client()
    ecs.register_task_definition(family="idle", containerDefinitions=[{"name": "main", "image": "none", "memory": 16, "command": ["sleep", "600"]}])
    ecs.create_service(serviceName="idle", taskDefinition="idle", desiredCount=1, enableExecuteCommand=True)
    harness.wait_until("it runs", lambda: any(task.status == "RUNNING" for task in lab.tasks(service="idle")))
    laptop = test_remote.Laptop(lab.directory, test_remote.urls(lab, lab.followers()[0]), AWS_CA_BUNDLE=str(lab.directory / "m1/identity/ca.pem"))
    admin = laptop.having(test_remote.key_of_user(lab, "admin", managed="AdministratorAccess"))
    for _ in range(rounds):
        with admin.start("exec", "idle", "sh", "-c", "echo $$; exec sleep 600") as client:
            pid = int(client.stdout.readline())
            client.kill()
            yield milliseconds_until("the command has ended", lambda pid=pid: not os.path.exists(f"/proc/{pid}"))


def refusal_ms(lab, rounds):
    """How long a write takes to fail at a manager that has just been cut off, alternately the leader and a follower."""
    for number in range(rounds):
        name = lab.followers()[0] if number % 2 else lab.leader()
        api = lab.managers()[name]["api"]
        test_cut_manager.cut_off(lab, name)
        yield milliseconds_until("it refuses", lambda api=api: test_cut_manager.refused(lab, api, "lost"))
        lab.cais("heal")
        common.wait_all_up(lab)


def hanging_start_ms(rounds):
    """From StopTask with a stopTimeout of 2 s until a task whose OCI runtime hangs has stopped. The start itself times out after 60 s."""
    try:
        common.need_containers()
    except common.Unavailable as reason:
        common.leave_out(f"no hanging start: {reason}")
        return
    with (common.scratch("runtime") as path,
          unittest.mock.patch.dict(os.environ, CAIS_OCI_RUNTIME=test_slow_runtime.write_runtime(path)),
          common.running_lab("hanging", *test_slow_runtime.ONE_WORKER) as lab):
        slow = test_slow_runtime.Slow(lab, path)
        slow.hang("run")
        for _ in range(rounds):
            (path / "hangs").write_text("")
            arn = slow.run("exec sleep 600", stopTimeout=2)
            slow.hanging()
            slow.ecs.stop_task(task=arn)
            yield milliseconds_until("it has stopped", lambda arn=arn: slow.ecs.describe_tasks(tasks=[arn])["tasks"][0]["lastStatus"] == "STOPPED")


def run(rounds):
    common.need("/usr/sbin/haproxy")
    rounds = rounds or ROUNDS
    with common.running_lab("reactions", "--workers", "3") as lab:
        shop = Shop(lab)
        times = {"policy": list(policy_ms(lab, rounds)), "haproxy": list(haproxy_ms(lab, shop, rounds)),
                 "weights": list(weights_ms(lab, shop, DEPLOYMENTS)), "exec": list(exec_ms(lab, rounds))}
    common.detect_loss_of(common.LEADER)
    with common.running_lab("refusal", "--workers", "0") as lab:
        times["refusal"] = list(refusal_ms(lab, rounds))
    times["hanging_start"] = list(hanging_start_ms(rounds))
    return {f"reactions_{name}_ms_{kind}": round(summarize(each)) for name, each in times.items() if each
            for kind, summarize in (("median", statistics.median), ("max", max))}
