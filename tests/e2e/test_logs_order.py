"""`cais logs` merges services, tasks, standard output and standard error by time."""
import datetime
import json
import subprocess
import time

import pytest

from harness import CAIS, HANG_S, wait_until

LAB = ("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "process")
MARK_S = 0.01  # Lines of one stream within this time share a timestamp.


@pytest.fixture(scope="module")
def written(lab, tmp_path_factory):
    """Three tasks take turns to write to each stream. Returns (service, task, line, not before, not after) for each line."""
    ecs, pipes, lines = lab.client(), tmp_path_factory.mktemp("pipes"), []
    pipes.chmod(0o777)
    ecs.register_task_definition(family="shell", containerDefinitions=[{
        "name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", f"cd {pipes}; mkfifo $CAIS_TASK_ID; exec sh <>$CAIS_TASK_ID"]}])
    for name, count in (("front", 2), ("db", 1), ("idle", 0)):
        ecs.create_service(serviceName=name, taskDefinition="shell", desiredCount=count)
    wait_until("they run", lambda: len(list(pipes.iterdir())) == 3)
    tasks = [(name, task.id) for name in ("front", "db") for task in lab.tasks(service=name)]
    for number in range(12):
        (name, task), line, start = tasks[number % 3], f"line {number}", time.time()
        (pipes / task).write_text(f"echo {line} >&{2 - number % 2}\n")
        wait_until("it is stored", lambda: any(f"{line}\n" in path.read_text() for path in lab.directory.glob(f"w*/tasks/{task}/*.log")))
        lines.append((name, task, line, start - MARK_S, time.time()))
        wait_until("the next line gets a later time", lambda: time.time() > lines[-1][-1] + MARK_S)
    return lines


def logs(lab, *words):
    done = lab.run_cais("logs", "--dir", lab.directory, *words)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


def test_lines_come_in_the_order_in_which_they_were_written(lab, written):
    assert logs(lab, "front") == [f"{task[-8:]} | {line}" for name, task, line, *_ in written if name == "front"]
    assert logs(lab, "front", "idle", "db", "db") == [f"{name:5} {task[-8:]} | {line}" for name, task, line, *_ in written]
    assert logs(lab, "front", "db", "--tail", 1) == logs(lab, "front", "db")[-6:]


def test_following_starts_in_the_same_order(lab, written):
    line = ["timeout", str(HANG_S), CAIS, "logs", "-f", "front", "db", "--dir", lab.directory]
    with subprocess.Popen(line, stdout=subprocess.PIPE, text=True) as following:
        seen = [following.stdout.readline().rstrip() for _ in written]
        following.terminate()
    assert seen == logs(lab, "front", "db")


def test_times_are_those_of_the_writes(lab, written):
    objects = [json.loads(text) for text in logs(lab, "front", "db", "--json")]
    for one, (name, task, line, earliest, latest) in zip(objects, written, strict=True):
        assert (one["service"], one["task"], one["line"]) == (name, task, line)
        assert earliest <= datetime.datetime.fromisoformat(one["time"]).timestamp() <= latest
    assert logs(lab, "front", "db", "-t") == [f"{one['time']} {text}" for one, text in zip(objects, logs(lab, "front", "db"))]


def test_the_short_id_names_the_task(lab, written):
    task = written[0][1]
    worker, = [path.parts[-3] for path in lab.directory.glob(f"w*/tasks/{task}")]
    for words in ([task[-8:]], [task[:24]], [task[-8:], "--worker", worker]):
        assert logs(lab, "--both", *words) == ["line 0", "line 3", "line 6", "line 9"]
    assert lab.run_cais("exec", "--dir", lab.directory, task[-8:], "printenv", "CAIS_TASK_ID").stdout == f"{task}\n"
    wait_until("top shows it", lambda: f"\n{task[-8:]} " in lab.run_cais("top", "--dir", lab.directory).stdout)
    lab.cais("inject", f"pause task:{task[-8:]} for 100ms")


def test_several_names_must_all_be_services(lab, written):
    for name, error in (("nothing", "no service of that name"), (written[0][1], "is a task")):
        done = lab.run_cais("logs", "--dir", lab.directory, "front", name)
        assert (done.returncode, done.stdout) == (1, "") and error in done.stderr


def test_the_console_gets_the_same_times(lab, written):
    task = written[0][1]
    pieces = lab.post(json.dumps({"tasks": [{"task": task}]}), "Cais.GetTaskOutput")[1]["tasks"][0]["pieces"]
    assert sorted((piece["writtenAt"], piece["text"]) for piece in pieces) == [
        (datetime.datetime.fromisoformat(one["time"]).timestamp(), one["line"] + "\n") for one in map(json.loads, logs(lab, "--both", "--json", task))]


@pytest.mark.slow
def test_following_covers_more_new_tasks_than_a_worker_has_sessions(lab, written):
    ecs, seen = lab.client(), set()
    ecs.register_task_definition(family="late", containerDefinitions=[{
        "name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", "echo here; exec sleep 1000"]}])
    ecs.create_service(serviceName="late", taskDefinition="late", desiredCount=0, placementConstraints=[
        {"type": "memberOf", "expression": "attribute:ecs.availability-zone == us-east-1a"}])
    line = ["timeout", str(2 * HANG_S), CAIS, "logs", "-f", "late", "idle", "--dir", lab.directory]
    with subprocess.Popen(line, stdout=subprocess.PIPE, text=True) as following:
        for count in range(1, 7):
            ecs.update_service(service="late", desiredCount=count)
            seen.add(following.stdout.readline())
        following.terminate()
    assert seen == {f"late {task.id[-8:]} | here\n" for task in lab.tasks(service="late")}


@pytest.mark.slow
def test_a_dead_worker_does_not_hold_back_the_other_tasks_for_a_minute(lab, written):
    def requests():
        return sum("ask.began" in line and "worker=w2" in line for line in (lab.directory / "m1/log").read_text().splitlines())

    ecs = lab.client()
    ecs.register_task_definition(family="held", containerDefinitions=[{
        "name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", "echo here; exec sleep 1000"]}])
    ecs.create_service(serviceName="held", taskDefinition="held", desiredCount=2, tags=[{"key": "cais:members", "value": "on"}])
    wait_until("both have written", lambda: lab.run_cais("logs", "--dir", lab.directory, "held").stdout.count("here") == 2)
    before = requests()
    lab.cais("fail-zone", "b")
    done = lab.run_cais("logs", "--dir", lab.directory, "held")
    assert (done.returncode, done.stdout.count("here")) == (1, 1) and "worker w2" in done.stderr
    assert 1 <= requests() - before <= 3
