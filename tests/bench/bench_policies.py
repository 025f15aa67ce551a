"""What policies cost: a key from `cais keys`, which has none, against that of a user with ten attached policies.

`policies_commit_` and `policies_read_` are bench_commit's commit_256_ and bench_read's read_ with each key, with signed
and checked requests. The ratio is with policies to without: the median of the rounds, whose order alternates.
"""
import contextlib
import json
import statistics

import boto3

import bench_read
import clusters
import common
import harness

WRITERS = common.size(256, 2)
SECONDS = common.size(4, 0.05)
ROUNDS = common.size(5, 1)
ATTACHED = 10


def policy(number):
    """A policy of typical size. Only the last one allows the clients' calls, so all are evaluated."""
    allowed = ["ecs:DescribeTasks", "ecs:RegisterTaskDefinition"] if number == ATTACHED - 1 else [f"ecs:Describe{number}*"]
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Sid": f"Some{number}", "Effect": "Allow", "Action": allowed, "Resource": "*"},
        {"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": f"arn:aws:s3:::bucket-{number}/*",
         "Condition": {"StringEquals": {"aws:PrincipalTag/team": f"team-{number}"}}}]})


def make_user(address):
    iam = boto3.client("iam", endpoint_url=f"http://{address}", region_name=harness.REGION, **harness.KEYS)
    iam.create_user(UserName="bench")
    for number in range(ATTACHED):
        made = iam.create_policy(PolicyName=f"bench-{number}", PolicyDocument=policy(number))["Policy"]
        iam.attach_user_policy(UserName="bench", PolicyArn=made["Arn"])
    key = iam.create_access_key(UserName="bench")["AccessKey"]
    return f"{key['AccessKeyId']}:{key['SecretAccessKey']}"


def make_key(path):
    made = json.loads(common.run([harness.CAIS, "keys", "create", "--json", "--dir", path, "bench"], timeout=10))
    return f"{made['key']['id']}:{made['secret']}"


def run(rounds):
    with contextlib.ExitStack() as stack:
        path = stack.enter_context(common.scratch("policies"))
        managers = stack.enter_context(clusters.Managers(path, bench_read.FLAGS))
        task = bench_read.begin(path, managers)
        keys = {"with": make_user(f"{managers.host(managers.leader())}:{managers.port}"), "without": make_key(path / "m1")}
        for name in managers.names():
            managers.stop(name)
            managers.commands[name].remove("--any-key")
            managers.start(name)
            harness.wait_until(f"{name} is back", lambda name=name: managers.role(name) == "voter", bench_read.JOIN_S, every=0.05)
        found = {}
        for number in range(rounds or ROUNDS):
            for what, words in (("read", (bench_read.CLIENTS, SECONDS, "describe-tasks", task)),
                                ("commit", (WRITERS, SECONDS, "register"))):
                for name, key in sorted(keys.items(), reverse=number % 2 == 0):
                    address = f"{managers.host(managers.leader())}:{managers.port}"
                    figures = common.steady_load("http", address, *words, key=key)
                    found.setdefault((what, name), []).append(figures["per_s"])
    figures = {f"policies_{what}_{name}_per_s": round(statistics.median(each)) for (what, name), each in found.items()}
    for what in ("read", "commit"):
        ratios = [common.ratio(one, other) for one, other in zip(found[what, "with"], found[what, "without"])]
        figures[f"policies_{what}_ratio"] = round(statistics.median(ratios), 2)
    return figures
