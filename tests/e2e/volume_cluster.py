"""One manager, and workers whose tasks are plain processes that use shared volumes."""
import json

import harness
import managers
from harness import wait_until

ALONE = {"minimumHealthyPercent": 0, "maximumPercent": 100}
WITHOUT_STANDBY = {"labels": {"cais.standby": "off"}}
WRITE = "echo $CAIS_TASK_ID >>data/starts; exec sleep 1000"


class VolumeCluster(managers.Managers):
    def begin(self, *workers):
        self.more = ["--healthy-after-ms", 500]
        self.bootstrap()
        self.leader()
        self.ecs = self.client("m1")
        self.ecs.create_cluster()
        wait_until("there is a token", (self.path / "m1" / "worker.token").exists)
        self.start_workers(*workers)

    def start_workers(self, *names):
        for name in names:
            self.worker(name, "--runtime", "process", "--token-file", self.path / "m1" / "worker.token")
        wait_until(f"{names} are connected", lambda: set(names) <= {each["name"] for each in self.listed_workers() if each["connected"]})

    def listed_workers(self):
        return json.loads(self.run_cais("m1", "workers", "list", "--json"))["workers"]

    def end(self):
        super().end()
        harness.kill_tasks(path.name for path in self.path.glob("w*/tasks/*"))
        harness.unmount_stores(self.path)  # A task that was starting may have mounted one again.

    close = end

    def add_service(self, name, volume=None, command=WRITE, configuration=ALONE, standby=True, **tags):
        """A service of one task, which appends its id to the volume's file `starts`."""
        shared = {"scope": "shared", "autoprovision": True, **({} if standby else WITHOUT_STANDBY)}
        self.ecs.register_task_definition(
            family=name, volumes=[{"name": volume or name, "dockerVolumeConfiguration": shared}],
            containerDefinitions=[{"name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", command],
                                   "mountPoints": [{"sourceVolume": volume or name, "containerPath": "/data"}]}])
        self.ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, deploymentConfiguration=configuration,
                                tags=[{"key": f"cais:{key}", "value": value} for key, value in tags.items()])

    def service(self, name):
        return self.ecs.describe_services(services=[name])["services"][0]

    def tasks(self, service, desired="RUNNING"):
        arns = self.ecs.list_tasks(serviceName=service, desiredStatus=desired)["taskArns"]
        return [harness.Task(each) for each in self.ecs.describe_tasks(tasks=arns)["tasks"]] if arns else []

    def wait_running(self, service, other_than=None):
        """Return the id of the service's task and the name of its worker, once it has written to its volume."""
        def running():
            ids = {task.id for task in self.tasks(service) if task.status == "RUNNING"} - {other_than}
            return next(((task, path.parts[-4]) for path in self.path.glob("w*/volumes/*/starts")
                         for task in ids & set(path.read_text().split())), None)
        return wait_until(f"{service} runs a task other than {other_than}", running)

    def stop_tasks(self, service):
        arns = [task.arn for task in self.tasks(service)]
        self.ecs.update_service(service=service, desiredCount=0)
        wait_until("its tasks have stopped", lambda: not arns or all(
            task["lastStatus"] == "STOPPED" for task in self.ecs.describe_tasks(tasks=arns)["tasks"]))

    def wait_event(self, service, text):
        return wait_until(f"an event with {text!r}", lambda: next(
            (event["message"] for event in self.service(service)["events"] if text in event["message"]), None))

    def volumes(self, *words):
        """Run `cais volumes ...`."""
        return harness.Lab.run_cais("volumes", *words, "--dir", self.path / "m1", timeout=harness.HANG_S)

    def copies(self, volume):
        """The volume's copies by their workers' names."""
        listed = json.loads(wait_until("volumes are listed", lambda: self.volumes("list", "--json").stdout))["volumes"]
        return {copy["worker"]: copy for each in listed if each["name"] == volume for copy in each["copies"]}

    def wait_copies(self, volume, **states):
        wait_until(f"{volume} is {states}", lambda: {name: copy["state"] for name, copy in self.copies(volume).items()} == states)

    def metric(self, name, **labels):
        text = ",".join(f'{key}="{value}"' for key, value in {"cluster": "default", **labels}.items())
        return harness.exposed(self.api("m1")).get(f"{name}{{{text}}}")
