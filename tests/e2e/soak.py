"""A site works for hours, with a fault every few minutes. Nothing may grow, no write may be lost, and no request may fail otherwise.

It runs only when passed to pytest by name. E2E_SOAK_MINUTES sets its length, and CAIS_SEED its faults. E2E_SOAK_FILE names the file for
its samples, which growth.py judges. Use pytest -s to see the progress.
"""
import itertools
import json
import os
import pathlib
import shutil
import time

import pytest

import container_images
import growth
import guide
import harness
import site_cluster
import site_faults
import site_figures
import site_load
from site_cluster import RECOVERY_S, wait_for
from site_machine import SiteMachine

pytestmark = pytest.mark.skipif(site_cluster.missing() is not None, reason=str(site_cluster.missing()))

INJECTS_FAULTS = True
ROUND_S, FAULT_S = 20, 180
JOBS = 6  # In each round.
# With these, what is kept for a time or up to a size soon reaches its limit. growth.CEILINGS has the exceptions.
SETTINGS = {"manager": {"test-retention-ms": 60000, "logs-mb": 1, "metrics-mb": 1, "audit-mb": 1, "backup-schedule": "1m", "backup-keep": 2},
            "worker": {"image-keep": "1m", "ended-logs": 1}}
# The faults that leave a machine's processes running, and all of them. The clocks stay right, or files would be kept for an extra hour.
MILD = {kind: site_faults.KINDS[kind] for kind in (site_faults.blip, site_faults.unplug, site_faults.flap, site_faults.packet_loss)}
HARD = {kind: site_faults.KINDS[kind] for kind in (site_faults.power_cut, site_faults.reboot, site_faults.full_disk)}
LOGS = {"logDriver": "awslogs", "options": {"awslogs-group": "soak", "awslogs-region": harness.REGION, "awslogs-stream-prefix": "soak",
                                            "max-buffer-size": "64k"}}


def add_client_token(params, **_):
    """Newer SDKs send one with each RunTask, and the managers store it. Debian 12's boto3 does not know that member."""
    request = json.loads(params["body"])
    params["body"] = json.dumps({**request, "clientToken": request["startedBy"]}).encode()


class Site(site_cluster.Site):
    """Each machine has a part, so that most processes live through the whole soak, and cannot lose a leak in a restart. The machine
    with the store gets the hard faults, and another the mild ones. The third has none, and leads."""

    def follow_guides(self, made):
        super().follow_guides(made)
        for machine, (role, settings) in itertools.product(self.machines.values(), SETTINGS.items()):
            with open(machine.file(f"/etc/cais/{role}.conf"), "a") as file:
                file.writelines(f"{name} = {value}\n" for name, value in settings.items())

    def __init__(self, made):
        self.made = made
        super().__init__(made, has_clocks=False)
        self.hit_hard = self.having("store")
        self.leader, self.hit_mildly = (machine for machine in self.live() if machine is not self.hit_hard)
        self.network = {"awsvpcConfiguration": {"subnets": [each["SubnetId"] for each in self.client("ec2").describe_subnets()["Subnets"]]}}
        self.client("logs").create_log_group(logGroupName="soak")
        self.define("talker", "busybox", "while sleep 1; do head -c 1500 /dev/urandom | busybox base64; done", "bridge")
        self.client().create_service(serviceName="talker", taskDefinition="talker", schedulingStrategy="DAEMON")
        for mode in ("awsvpc", "bridge"):
            self.define(mode, "job", "head -c 45000 /dev/urandom | busybox base64 | busybox tee /own/data", mode)
        self.client("secretsmanager").create_secret(Name="backups", SecretString="long password")
        (volume,) = self.listed("volumes")
        self.cais(f"volumes backup {volume['name']} --repository {made.path / 'backups'} --secret backups --create-repository --every 2m --keep 2")

    def define(self, family, image, script, mode):
        self.client().register_task_definition(family=family, networkMode=mode, volumes=[{"name": "own"}], containerDefinitions=[
            {"name": "main", "image": image, "memory": 16, "command": ["sh", "-ec", script], "stopTimeout": 2, "logConfiguration": LOGS,
             "mountPoints": [{"sourceVolume": "own", "containerPath": "/own"}]}])

    def run_jobs(self, number):
        """Run short tasks of a new image to their end."""
        def started(mode):
            network = {"networkConfiguration": self.network} if mode == "awsvpc" else {}
            ecs = self.client()
            ecs.meta.events.register("before-call.ecs.RunTask", add_client_token, unique_id="token")
            return ecs.run_task(taskDefinition=mode, count=JOBS // 2, startedBy=f"{mode}-{number}", **network)["tasks"]
        path = self.made.path / "job"
        self.made.registry.push(container_images.make_image(path, layers=[container_images.layer({"srv/version": f"{number}\n"})]), "library/job")
        shutil.rmtree(path)
        arns = [task["taskArn"] for mode in ("awsvpc", "bridge") for task in harness.wait_until("jobs start", lambda mode=mode: started(mode))]
        wait_for("the jobs have succeeded", lambda: [(task["lastStatus"], task["containers"][0].get("exitCode")) for task in self.describe(arns)],
                 [("STOPPED", 0)] * JOBS)

    def settle(self):
        """Return to the state in which samples are taken, so that they can be compared."""
        def leads():
            return self.having("leader") is self.leader or not self.try_cais(f"managers transfer {self.leader}")
        harness.wait_until(f"{self.leader} leads", leads, bound=RECOVERY_S)
        self.wait_until_spread()
        wait_for("the workers have removed all other tasks", lambda: sum(
            len(list(machine.file("/var/lib/cais/worker/tasks").iterdir())) for machine in self.live()), 2 * len(self.machines) + 1)

    def play(self, fault, load):
        machine = self.hit_hard if fault.kind in HARD else self.hit_mildly
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {fault.kind.__name__} {fault.amount} on {machine}", flush=True)
        with load.fault():
            fault.kind(self, machine, fault.amount)
            self.wait_for_nodes()
            site_faults.activate_workers(self)
            self.wait_until_serving()


def test_nothing_grows(tmp_path):
    seconds = 60 * float(os.environ.get("E2E_SOAK_MINUTES", "120"))
    seed = int(os.environ.get("CAIS_SEED", time.strftime("%Y%m%d", time.gmtime())))
    series, samples = site_faults.seeded(seed, int(seconds // FAULT_S) + 1, MILD | HARD), []
    with (guide.site(tmp_path, "abc", SiteMachine) as made, site_load.Load(site := Site(made), pause_s=0.5) as load,
          pathlib.Path(os.environ.get("E2E_SOAK_FILE", tmp_path / "soak.jsonl")).open("w") as file):
        sampler, began = site_figures.Sampler(site), time.monotonic()
        while (now := time.monotonic()) < began + seconds:
            if now - began > FAULT_S * (len(load.faults) + 0.5):
                site.play(series[len(load.faults)], load)
            site.run_jobs(len(samples))
            site.redeploy("shop-web")
            site.settle()
            samples.append(sampler.sample())
            print(json.dumps(samples[-1]), file=file, flush=True)
            site.assert_no_node_crashed()
            print(f"{time.strftime('%H:%M:%S', time.gmtime())} round {len(samples)}: {load}", flush=True)
            time.sleep(max(0, now + ROUND_S - time.monotonic()))
        problems = growth.problems(samples)
        print(*problems, sep="\n")  # Also if a request has failed.
        load.check()
    assert not problems, "\n".join([f"with CAIS_SEED={seed}:", *problems])
