"""Three nodes of Debian's RabbitMQ on loopback. They share nothing with the machine's own: no file, port or epmd."""
import contextlib
import json
import pathlib
import secrets
from collections.abc import Iterator

import clusters
import common
import harness

PROGRAMS = pathlib.Path("/usr/lib/rabbitmq/bin")  # The wrappers in /usr/sbin switch to the user and files of the system's node.
NODES = [f"r{number}@localhost" for number in (1, 2, 3)]
START_S = 120


def is_installed() -> bool:
    return (PROGRAMS / "rabbitmq-server").exists()


class Cluster:
    def __init__(self, path: pathlib.Path):
        self.path = path
        self.port = harness.free_port() + 2000  # epmd's port. Three for AMQP follow, and three for Erlang's distribution.
        self.addresses = [f"127.0.0.1:{self.port + 1 + number}" for number in range(len(NODES))]
        self.variables = {"HOME": str(path), "ERL_EPMD_PORT": str(self.port), "ERL_EPMD_ADDRESS": "127.0.0.1",
                          "RABBITMQ_CONF_ENV_FILE": str(path / "absent"), "LC_ALL": "C.UTF-8"}

    def command(self, number: int) -> tuple[list[object], pathlib.Path]:
        """Writes the node's configuration."""
        home = self.path / f"r{number + 1}"
        home.mkdir()
        (home / "rabbitmq.conf").write_text("\n".join([
            f"listeners.tcp.1 = {self.addresses[number]}", "distribution.listener.interface = 127.0.0.1",
            "default_user = bench", "default_pass = bench", "cluster_formation.peer_discovery_backend = classic_config",
            *(f"cluster_formation.classic_config.nodes.{at + 1} = {node}" for at, node in enumerate(NODES)), ""]))
        variables = self.variables | {f"RABBITMQ_{name}": str(value) for name, value in {
            "NODENAME": NODES[number], "DIST_PORT": self.port + 4 + number, "CONFIG_FILE": home / "rabbitmq.conf",
            "ADVANCED_CONFIG_FILE": home / "advanced.config", "ENABLED_PLUGINS_FILE": home / "plugins",
            "MNESIA_BASE": home, "LOG_BASE": home,
            "ALLOW_INPUT": 1,  # The script then execs the node, so that signals reach the node.
            "SERVER_ADDITIONAL_ERL_ARGS": "-noinput -start_epmd false"}.items()}
        return ["env", *(f"{name}={value}" for name, value in variables.items()), PROGRAMS / "rabbitmq-server"], home / "out.log"

    def has_started(self, number: int) -> bool:
        return "Starting broker... completed" in (self.path / f"r{number + 1}" / "out.log").read_text()

    def check_replicas(self, queue: str) -> None:
        """A queue with fewer than three replicas would not be a fair comparison."""
        words = [PROGRAMS / "rabbitmq-queues", "--node", NODES[0], "--formatter", "json", "quorum_status", queue]
        states = [replica["Raft State"] for replica in json.loads(common.run(words, timeout=START_S, **self.variables))]
        if sorted(states) != ["follower", "follower", "leader"]:
            raise common.Failed(f"the replicas of RabbitMQ's queue {queue} are {states}")


@contextlib.contextmanager
def running(path: pathlib.Path) -> Iterator[Cluster]:
    cluster = Cluster(path)
    (path / ".erlang.cookie").touch(0o600)
    (path / ".erlang.cookie").write_text(secrets.token_hex())
    epmd = ["epmd", "-port", cluster.port, "-address", "127.0.0.1"], path / "epmd.log"
    with clusters.processes([epmd, *map(cluster.command, range(len(NODES)))]):
        harness.wait_until("RabbitMQ has started", lambda: all(map(cluster.has_started, range(len(NODES)))), START_S, every=0.2)
        yield cluster
