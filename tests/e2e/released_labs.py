"""The labs that a release stores: what tests/released/take puts into them, and how a test opens them."""
import contextlib
import json
import time

import pytest

import compose
import container_images
import databases
import harness
import released
from harness import wait_until

DATA = "/var/lib/postgresql/data"
ROWS = 1000
QUERY = "select count(*), md5(string_agg(note, chr(10) order by id)) from orders"
WORKERS = ("w1", "w2", "w3")
FILL = """cd /data; mkdir -p deep/er; head -c 4000 /dev/urandom >deep/er/noise; busybox ln -s deep/er/noise link
touch empty; echo $CAIS_ZONE >private; busybox chown 1000:1000 private; busybox chmod 600 private; busybox sync"""
LIST = "cd /data; for f in $(busybox find . | busybox sort); do busybox stat -c '%N %F %u:%g %a' $f; [ -d $f ] || busybox md5sum $f; done"
OMITTED = r"^lab/w\d+/images/|\.so$"  # Caches and programs.


@contextlib.contextmanager
def opened(source, lab):
    """Unpack a stored lab and resume it, with the clock at the time when it was stopped."""
    told = json.loads((source / "cluster.json").read_text())
    released.unpack(source, lab.directory.parent)
    lab.port = json.loads((lab.directory / "lab.json").read_text())["options"]["api_port"]
    lab.endpoint = f"http://127.0.0.1:{lab.port}"
    with pytest.MonkeyPatch.context() as patch:
        for name, value in released.clock_variables(told["recorded"] - int(time.time())).items():
            patch.setenv(name, value)
        lab.up()
        yield


def fill(lab):
    lab.web(3)
    lab.client(service="secretsmanager").create_secret(Name="kept", SecretString="secret")
    sqs = lab.client(service="sqs")
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="kept")["QueueUrl"], MessageBody="message")


def contents(lab):
    """What fill() has stored, once its service is served. The workers must be the same container instances."""
    sqs = lab.client(service="sqs")
    messages = sqs.receive_message(QueueUrl=sqs.get_queue_url(QueueName="kept")["QueueUrl"], VisibilityTimeout=0)["Messages"]
    return {"zones": sorted(task.zone for task in lab.wait_serving(3, (1, 1, 1))),
            "workers": sorted(lab.client().list_container_instances()["containerInstanceArns"]),
            "secret": lab.client(service="secretsmanager").get_secret_value(SecretId="kept")["SecretString"],
            "messages": [message["Body"] for message in messages]}


class Shop(compose.Project):
    """A compose project with a replicated database, a volume on each worker, and a client."""

    def define(self, images):
        """The images are built in that directory. They differ from machine to machine, so no state includes them."""
        entry = container_images.layer({"usr/local/bin/docker-entrypoint.sh": (harness.ROOT / "tests/e2e/postgres_entry.sh").read_text()})
        postgres = container_images.extend_image(databases.IMAGE, images / "postgres", {
            "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT",
            "Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", f"PGDATA={DATA}"]}, entry)
        busybox = container_images.make_image(images / "busybox")
        holders = {f"files-{worker}": {"image": busybox, "init": True, "command": ["sleep", "31536000"],
                                          "volumes": [f"{worker}:/data"], "deploy": {"placement": {"constraints": [f"node.hostname == {worker}"]}}}
                   for worker in WORKERS}
        self.write({
            "db": {"image": postgres, "x-cais-replicated": True, "volumes": [f"data:{DATA}"], "environment": {"POSTGRES_PASSWORD": "password"}},
            "client": {"image": postgres, "init": True, "command": ["sleep", "infinity"], "environment": {"PGPASSWORD": "password"}},
            **holders}, volumes=dict.fromkeys(["data", *WORKERS], {}))
        return self

    def output(self, service, command):
        return wait_until(f"{service} executes {command}", lambda: self.tasks(service) and self.shell(service, command), every=0.5)

    def sql(self, statement):
        return self.output("client", f"psql -h db -U postgres -Atc '{statement}'")

    def fill(self):
        for worker in WORKERS:
            self.run("exec", f"files-{worker}", "sh", "-c", FILL)
        self.wait_protected()
        self.sql(f"create table orders as select id, md5(id::text) as note from generate_series(1, {ROWS}) as id")

    def contents(self):
        """What tasks see of the volumes and of the database, and which workers have the copies."""
        volumes = json.loads(self.lab.run_cais("volumes", "list", "--json", "--dir", self.lab.directory).stdout)["volumes"]
        return {"files": {worker: self.output(f"files-{worker}", LIST).splitlines() for worker in WORKERS}, "rows": self.sql(QUERY),
                "copies": {volume["name"]: [copy["worker"] for copy in volume["copies"]] for volume in volumes}}

    def wait_protected(self):
        def is_protected():
            (instance,) = self.lab.client(service="rds").describe_db_instances()["DBInstances"]
            normal = [info["Normal"] for info in instance["StatusInfos"] if info["StatusType"] in ("replication", "member")]
            return instance["DBInstanceStatus"] == "available" and normal and all(normal)
        wait_until("the database would survive a failure", is_protected, every=0.5)
