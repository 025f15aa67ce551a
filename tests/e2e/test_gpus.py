"""Each task that requests GPUs gets its own. Other devices stand in for them, described as a GPU driver would."""
import json
import pathlib

import pytest

import container_images
import harness
from harness import wait_until

pytestmark = pytest.mark.skipif(harness.no_containers() is not None, reason=str(harness.no_containers()))

DESCRIBED = pathlib.Path("/var/run/cdi/cais-tests.json")


@pytest.fixture
def two_gpus():
    made = [folder for folder in (DESCRIBED.parent,) if not folder.exists()]
    DESCRIBED.parent.mkdir(exist_ok=True)
    DESCRIBED.write_text(json.dumps({"cdiVersion": "0.5.0", "kind": "cais.test/gpu", "devices": [
        {"name": name, "containerEdits": {"env": [f"CARD={name}"], "deviceNodes": [{"path": "/dev/card", "hostPath": device}]}}
        for name, device in (("0", "/dev/zero"), ("1", "/dev/full"))]}))
    yield
    DESCRIBED.unlink()
    for folder in made:
        folder.rmdir()


def test_each_task_has_a_gpu_of_its_own(fresh_lab, tmp_path, monkeypatch, two_gpus):
    monkeypatch.setenv("CAIS_RESOURCE", "GPU=2")
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
    ecs = fresh_lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="gpu", containerDefinitions=[{
        "name": "main", "image": container_images.make_image(tmp_path / "image"), "memory": 16,
        "command": ["sh", "-c", "stat -c %T /dev/card; echo $CARD $NVIDIA_VISIBLE_DEVICES; test -r /dev/card && exec sleep 600"],
        "resourceRequirements": [{"type": "GPU", "value": "1"}]}])
    placed = wait_until("places for two", lambda: ecs.run_task(taskDefinition="gpu", count=2)["tasks"])
    assert len(placed) == 2
    arns = [task["taskArn"] for task in placed]

    def running():
        tasks = ecs.describe_tasks(tasks=arns)["tasks"]
        return tasks if [task["lastStatus"] for task in tasks] == ["RUNNING"] * 2 else None
    tasks = wait_until("both run", running)
    assert sorted(task["containers"][0]["gpuIds"] for task in tasks) == [["0"], ["1"]]
    logs = [fresh_lab.directory / "w1" / "tasks" / arn.rsplit("/", 1)[1] / "main.stdout.log" for arn in arns]
    wait_until("what they have", lambda: sorted(log.read_text() for log in logs) == ["5\n0 0\n", "7\n1 1\n"])
