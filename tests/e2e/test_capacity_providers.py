"""Tasks follow the capacity provider strategy: to Fargate's hidden machines, to spot machines, or to the user's pool."""
import json
import urllib.request

from harness import HANG_S, SAMPLE, wait_until

LAB = ("--workers", "9", "--capacity-providers", "FARGATE,FARGATE_SPOT,machines", "--spare-workers", "0")
SPOT = {"us-east-1a": "w4", "us-east-1b": "w2", "us-east-1c": "w9"}  # Each zone has one worker of each pool.


def providers(lab, service):
    """How many RUNNING tasks each capacity provider has."""
    names = [task.raw.get("capacityProviderName") for task in lab.tasks(service=service) if task.status == "RUNNING"]
    return {name: names.count(name) for name in set(names)}


def reservation(lab, provider):
    """The leader's CapacityProviderReservation."""
    with urllib.request.urlopen(f"http://{lab.managers()[lab.leader()]['api']}/metrics", timeout=HANG_S) as answer:
        line = f'cais_capacity_provider_reservation{{cluster="default",capacity_provider="{provider}"}} '
        return next((float(t[len(line):]) for t in answer.read().decode().splitlines() if t.startswith(line)), None)


def test_capacity_providers(lab):
    definition = json.loads(SAMPLE.read_text())
    lab.aws("create-cluster")
    lab.aws("register-task-definition", "--cli-input-json", json.dumps(
        {**definition, "cpu": "256", "memory": "512", "requiresCompatibilities": ["FARGATE"]}))
    assert len(lab.aws("list-container-instances")["containerInstanceArns"]) == 3

    lab.aws("create-capacity-provider", "--name", "own", "--auto-scaling-group-provider",
            "autoScalingGroupArn=machines,managedScaling={status=ENABLED}")
    lab.aws("create-capacity-provider", "--name", "none", "--auto-scaling-group-provider", "autoScalingGroupArn=nobody")
    lab.aws("put-cluster-capacity-providers", "--cluster", "default", "--capacity-providers", "FARGATE", "FARGATE_SPOT",
            "own", "none", "--default-capacity-provider-strategy", "capacityProvider=own,weight=1")

    lab.aws("create-service", "--service-name", "web", "--task-definition", definition["family"], "--desired-count", "5",
            "--capacity-provider-strategy", "capacityProvider=FARGATE,base=1,weight=1",
            "capacityProvider=FARGATE_SPOT,weight=3")
    lab.aws_wait("services-stable", services=["web"])
    assert providers(lab, "web") == {"FARGATE": 2, "FARGATE_SPOT": 3}
    assert all(task.worker is None and task.answers() for task in lab.tasks())
    lab.aws("update-service", "--service", "web", "--desired-count", "9")
    wait_until("the weights hold", lambda: providers(lab, "web") == {"FARGATE": 3, "FARGATE_SPOT": 6})
    lab.aws("update-service", "--service", "web", "--desired-count", "1")
    wait_until("the base is what stays", lambda: providers(lab, "web") == {"FARGATE": 1})

    answer = lab.aws("run-task", "--task-definition", definition["family"], "--capacity-provider-strategy",
                     "capacityProvider=none,weight=1")
    assert [failure["reason"] for failure in answer["failures"]] == ["EMPTY CAPACITY PROVIDER"]
    answer = lab.aws("run-task", "--task-definition", definition["family"])  # Uses the cluster's default strategy.
    assert answer["tasks"][0]["capacityProviderName"] == "own"
    wait_until("one of its three machines is in use", lambda: reservation(lab, "own") == 33.3333)
    answer = lab.aws("run-task", "--task-definition", definition["family"], "--launch-type", "FARGATE")
    assert answer["tasks"][0]["launchType"] == "FARGATE"


def test_a_spot_machine_is_reclaimed(lab):
    spot = "capacityProvider=FARGATE_SPOT,weight=1"
    lab.aws("update-service", "--service", "web", "--desired-count", "3", "--capacity-provider-strategy", spot,
            "--force-new-deployment")
    wait_until("it is on spot", lambda: providers(lab, "web") == {"FARGATE_SPOT": 3})
    tasks = lab.aws("run-task", "--task-definition", "web", "--count", "3", "--capacity-provider-strategy", spot)["tasks"]
    alone = [task["taskArn"] for task in tasks]
    lab.aws_wait("tasks-running", tasks=alone)

    manager = lab.directory / lab.leader()
    machine = SPOT[tasks[0]["availabilityZone"]]
    done = lab.run_cais("workers", "reclaim", machine, "--notice", "3s", "--dir", manager)
    assert done.returncode == 0 and "is reclaimed" in done.stdout, done.stdout + done.stderr

    def interrupted():
        found = lab.client().describe_tasks(tasks=alone)["tasks"]
        return [task for task in found if task["lastStatus"] == "STOPPED"]
    (stopped,) = wait_until("the notice is over", interrupted)
    assert stopped["taskArn"] == alone[0]
    assert stopped["stopCode"] == "SpotInterruption"
    assert stopped["stoppedReason"] == "Your Spot Task was interrupted."
    assert (stopped["stoppingAt"] - stopped["startedAt"]).total_seconds() >= 1
    wait_until("the service is whole elsewhere", lambda: sum(providers(lab, "web").values()) == 3)
    assert "SpotInterruption" in {task.raw["stopCode"] for task in lab.tasks(desired="STOPPED")}  # The service's task was interrupted too.
    assert lab.run_cais("workers", "activate", machine, "--dir", manager).returncode == 0
