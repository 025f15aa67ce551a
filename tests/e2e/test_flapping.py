"""A worker that keeps dropping out: what the operator learns of it, what avoids it, and how that ends."""
import json
import re
import urllib.request

import pytest

import advice
from harness import FLAPPING, HANG_S, wait_until, worker_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def damping(lab):
    """A lab in which a flapping worker waits for an hour."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(FLAPPING, "3600000")
        lab.down()
        lab.up("--workers", 3, "--zones", 1)
    return lab


def cais(lab, *words):
    return lab.run_cais(*words, "--dir", lab.directory)


def listed(lab, name):
    return next(worker for worker in json.loads(cais(lab, "workers", "list", "--json").stdout)["workers"] if worker["name"] == name)


def metric(lab, family, name):
    with urllib.request.urlopen(f"{lab.endpoint}/metrics", timeout=HANG_S) as page:
        return int(re.search(rf'(?m)^{family}{{.*worker="{name}".*}} (\d+)$', page.read().decode())[1])


def drop_out(lab, name):
    """Returns whether the worker is flapping. That may take more than three losses, because one during an election is excused."""
    lab.cais("inject", "isolate", name)
    wait_until("it is lost", lambda: not listed(lab, name)["connected"])
    lab.cais("heal")
    return "flappingLosses" in wait_until("it is back", lambda: (worker := listed(lab, name))["connected"] and worker)


def test_a_flapping_worker_is_reported_and_avoided_until_the_operator_activates_it(damping):
    lab = damping
    losses = next(count for count in range(1, 10) if drop_out(lab, "w2"))
    assert losses >= 3

    wait_until("the metrics have it", lambda: metric(lab, "cais_worker_losses_total", "w2") >= losses and metric(lab, "cais_worker_flapping", "w2"))
    logs = "".join(log.read_text() for log in lab.directory.glob("m*/log"))
    assert logs.count('worker.declared_lost worker="w2"') >= 3 and 'worker.flapping worker="w2"' in logs
    assert re.search(r"worker w2: it is flapping: it was lost \d times in a row, .* until 2\S+ \S+ UTC", cais(lab, "workers", "list").stderr)
    assert "worker w2: it is flapping" in cais(lab, "doctor").stdout
    assert "w2" not in {worker_of(lab, task) for task in lab.web(3)}

    terminal = advice.Terminal(lab.directory)
    terminal.cais("workers list", succeeds=True)
    terminal.follow("repair, run `cais workers activate %s`.")
    wait_until("it is stable", lambda: not metric(lab, "cais_worker_flapping", "w2"))
    assert not drop_out(lab, "w2")


def test_a_service_is_stable_while_a_spare_task_waits_on_a_flapping_worker(damping):
    lab, ecs = damping, damping.client()
    name = worker_of(lab, lab.web(3)[0])

    def running():
        return ecs.list_tasks(serviceName="web")["taskArns"]

    def is_stable():
        service = ecs.describe_services(services=["web"])["services"][0]
        return len(service["deployments"]) == 1 and service["runningCount"] == 3

    wait_until("the service is stable", is_stable)
    originals = set(running())
    assert any(drop_out(lab, name) for _ in range(10))
    wait_until("it is stable with a spare", lambda: len(running()) > 3 and is_stable())
    assert originals < set(running())

    cais(lab, "workers", "activate", name)
    wait_until("only the originals are left", lambda: set(running()) == originals and is_stable())
