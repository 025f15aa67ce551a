"""A hundred containers at once on one worker, in both network modes: how long until all run, and whether the worker stays
connected.

The previous burst's containers are still being removed, as in a rollout.
"""
import os
import statistics
import time

import common
import container_images
import harness

ROUNDS = common.size(8, 1)
BURST = common.size(100, 2)
AT_ONCE = common.size(10, 2)  # The maximum of one RunTask.


def run(rounds):
    common.need_containers()
    os.environ["CAIS_IMAGE_PULL"] = "once"
    result = {}
    with common.running_lab("bursts", "--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc") as lab:
        ecs = lab.client()
        ecs.create_cluster()
        image = container_images.make_image(lab.directory / "image")
        for mode in ("host", "bridge"):
            ecs.register_task_definition(family=mode, networkMode=mode, containerDefinitions=[
                {"name": "main", "image": image, "memory": 16, "command": ["sleep", "600"]}])
            taken = [burst(ecs, mode) for _ in range(rounds or ROUNDS)]
            result |= {f"burst_{mode}_s_median": round(statistics.median(taken), 2), f"burst_{mode}_s_max": round(max(taken), 2)}
        result["times_lost"] = (lab.directory / "w1" / "log").read_text().count(" worker.lost ")
    return result


def burst(ecs, family):
    """Seconds from the first RunTask until all run."""
    began = time.monotonic()
    arns = [task["taskArn"] for _ in range(BURST // AT_ONCE) for task in ecs.run_task(taskDefinition=family, count=AT_ONCE)["tasks"]]

    def run_all():
        tasks = ecs.describe_tasks(tasks=arns)["tasks"]
        ended = [task for task in tasks if task["lastStatus"] == "STOPPED"]
        if ended:
            raise common.Failed(f"{len(ended)} of {len(arns)} stopped: {ended[0].get('stoppedReason')}")
        return all(task["lastStatus"] == "RUNNING" for task in tasks)
    harness.wait_until("all run", run_all, 60, every=0.05)
    taken = time.monotonic() - began
    for arn in arns:
        ecs.stop_task(task=arn)
    return taken
