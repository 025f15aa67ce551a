"""`cais logs` of a service on more workers than it can follow."""
import subprocess

from harness import CAIS, HANG_S, wait_until

LAB = ("--managers", "1", "--workers", "26", "--zones", "1", "--runtime", "process")


def test_following_reports_the_tasks_that_it_omits(lab):
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="all", containerDefinitions=[{
        "name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", "echo here; exec sleep 1000"]}])
    ecs.create_service(serviceName="all", taskDefinition="all", schedulingStrategy="DAEMON")
    wait_until("all have written", lambda: lab.run_cais("logs", "all", "--dir", lab.directory).stdout.count("here") == 26, every=1)
    line = ["timeout", str(HANG_S), CAIS, "logs", "-f", "all", "--dir", lab.directory]
    with subprocess.Popen(line, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as following:
        warning = following.stderr.readline()
        following.terminate()
    assert "2 tasks are not shown" in warning
