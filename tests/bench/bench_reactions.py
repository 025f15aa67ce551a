"""How long three reactions take for which the manual or the design gives a time. Each is polled every 10 ms."""
import contextlib
import json
import os
import signal
import statistics
import time

import boto3
import botocore.exceptions

import common
import harness
import test_blue_green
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


def run(rounds):
    common.need("/usr/sbin/haproxy")
    with common.running_lab("reactions", "--workers", "3") as lab:
        shop = Shop(lab)
        times = {"policy": list(policy_ms(lab, rounds or ROUNDS)), "haproxy": list(haproxy_ms(lab, shop, rounds or ROUNDS)),
                 "weights": list(weights_ms(lab, shop, DEPLOYMENTS))}
    return {f"reactions_{name}_ms_{kind}": round(summarize(each)) for name, each in times.items() if each
            for kind, summarize in (("median", statistics.median), ("max", max))}
