"""The operator's commands evacuate, fence and reopen zones, and services never go below their desired count."""
import json
import subprocess

from harness import CAIS, HANG_S, ZONES, processes_of_tasks, wait_until
from test_tour import Serving, never_fewer_running

LAB = ("--workers", "6")


def operate(lab, *words, fails=False):
    done = lab.run_cais(*words, "--dir", lab.directory / lab.followers()[0])
    assert (done.returncode != 0) == fails, f"{words}: {done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def zones(lab):
    return {z["name"]: z for z in json.loads(operate(lab, "zone", "list", "--json"))["zones"]}


def test_a_zone_is_evacuated_while_the_leader_dies_and_nobody_notices(lab):
    lab.web(12)
    lab.wait_serving(12, zones=(4, 4, 4))
    def allow(percent):
        limits = {"maximumPercent": percent, "minimumHealthyPercent": 100}
        lab.client().update_service(service="web", deploymentConfiguration=limits)
    allow(101)  # The minimum and the maximum are both 12 tasks, so the evacuation waits.
    leader, asked = lab.leader(), lab.followers()[0]
    with Serving(lab, 12) as watched:
        evacuating = subprocess.Popen(
            [str(w) for w in (CAIS, "zone", "evacuate", ZONES[0], "--dir", lab.directory / asked)],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        wait_until("it has begun", lambda: zones(lab)[ZONES[0]]["status"] == "EVACUATING", every=0.02)
        lab.cais("kill", leader)
        assert evacuating.poll() is None
        allow(109)  # 13 tasks at most.
        out, err = evacuating.communicate(timeout=HANG_S)
        assert evacuating.returncode == 0, out + err
        assert out.endswith(f"{ZONES[0]} is evacuated\n")
        lab.wait_serving(12, zones=(0, 6, 6))
    assert watched.looks > 0 and watched.short == []
    stopped = lab.tasks(desired="STOPPED") + lab.tasks()
    assert never_fewer_running(stopped, 12, min(t.started for t in stopped)) >= 4
    lab.cais("start", leader)


def test_a_closed_zone_stays_closed_until_it_returns(lab):
    roomy = {"maximumPercent": 200, "minimumHealthyPercent": 100}
    lab.client().update_service(service="web", desiredCount=18, deploymentConfiguration=roomy)
    lab.wait_serving(18, zones=(0, 9, 9))
    with Serving(lab, 18) as watched:
        assert operate(lab, "zone", "return", ZONES[0]) == f"{ZONES[0]} is open\n"
        lab.wait_serving(18, zones=(6, 6, 6))
    assert watched.looks > 0 and watched.short == []


def test_a_fenced_zone_is_empty_at_once(lab):
    there = [task for task in lab.tasks() if task.zone == ZONES[1]]
    assert there
    assert operate(lab, "zone", "fence", ZONES[1]).endswith(f"{ZONES[1]} is fenced and empty\n")
    assert not {task.id for task in there} & set(processes_of_tasks())
    reasons = {task["stoppedReason"] for task in lab.client().describe_tasks(tasks=[t.arn for t in there])["tasks"]}
    assert reasons == {"The Availability Zone was fenced."}
    wait_until("all of it runs elsewhere", lambda: sum(lab.zones()) == 18 and lab.zones()[1] == 0)
    assert "there are no workers in zone" in operate(lab, "zone", "fence", "us-east-1x", fails=True)
    operate(lab, "zone", "return", ZONES[1])
