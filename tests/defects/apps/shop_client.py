"""`configure` tells the front end how to resolve the back end. `check` reads its error log and its exit codes."""
import json
import os
import sys

from web import address_of, call

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
ECS, ELB = "AmazonEC2ContainerServiceV20141113", "ElasticLoadBalancing_v10"
ANY_KEY = f"AWS4-HMAC-SHA256 Credential=lab/20260101/us-east-1/ecs/aws4_request, SignedHeaders=host;x-amz-date, Signature={0:064}"


def api(target, **request):
    body = json.dumps(request)
    lines = [f"X-Amz-Target: {target}", "Content-Type: application/x-amz-json-1.1", "X-Amz-Date: 20260101T000000Z",
             f"Authorization: {ANY_KEY}", f"Content-Length: {len(body)}", "", body]
    return json.loads(call(address_of(ENDPOINT), "/", 30, "POST", "\r\n".join(lines))[1])


def configure():
    open("errors.log", "w").close()
    name = api(f"{ELB}.DescribeLoadBalancers")["LoadBalancers"][0]["DNSName"]
    print(name, *(f"127.{zone}.1.1:{address_of(ENDPOINT)[1] + 3}" for zone in (1, 2, 3)))


def check():
    if os.path.getsize("errors.log"):
        sys.exit("a customer got an internal error")
    arns = api(f"{ECS}.ListTasks", serviceName="front", desiredStatus="STOPPED")["taskArns"]
    tasks = api(f"{ECS}.DescribeTasks", tasks=arns)["tasks"] if arns else []
    killed = [task for task in tasks if "deployment" in task["stoppedReason"] and task["containers"][0].get("exitCode") == 137]
    if len(killed) >= 3:  # A single one may have been frozen by a fault.
        sys.exit("a deployment had to kill its tasks")


{"configure": configure, "check": check}[sys.argv[1]]()
