"""A compose project in a directory, and what a cluster has of it."""
import json
import os
import subprocess

import harness


class Project:
    def __init__(self, lab, path, **variables):
        self.lab, self.path, self.variables = lab, path, {"CAIS_LAB_DIR": lab.directory, "PORT": harness.free_port(), **variables}
        path.mkdir(exist_ok=True)
        nodes = lab.client().list_attributes(targetType="container-instance", attributeName="cais.balancer")["attributes"]
        self.host = nodes[0]["value"].partition("+")[2]

    def write(self, services, name="compose.yaml", **sections):
        (self.path / name).write_text(json.dumps({"services": services, **sections}, indent=1))

    def start(self, *words):
        return subprocess.Popen([harness.CAIS.resolve(), "compose", *map(str, words)], cwd=self.path, text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                env={**os.environ, **{name: str(value) for name, value in self.variables.items()}})

    def run(self, *words, status=0):
        process = self.start(*words)
        output, errors = process.communicate(timeout=10 * harness.HANG_S)
        assert process.returncode == status, f"cais compose {words}: {errors}"
        return output

    def up(self, *words, status=0):
        return json.loads(self.run("up", "--json", "--wait-timeout", int(2 * harness.HANG_S), *words, status=status))

    def fails(self, *words):
        return "\n".join(self.up(*words, status=1)["errors"])

    def get(self, path="/", timeout=harness.HANG_S):
        return harness.fetch((self.host, self.variables["PORT"]), timeout, path)

    def tasks(self, service):
        return self.lab.tasks(service=f"{self.path.name}-{service}")

    def ids(self, service):
        return {task.id for task in self.tasks(service)}

    def shell(self, service, command):
        return self.lab.run_cais("exec", "--dir", self.lab.directory, self.tasks(service)[0].id, "--", "sh", "-c", command).stdout.strip()


def inventory(lab):
    """Everything that a project can create, except volumes."""
    ecs, elb, names, ec2, secrets = (lab.client(service=name) for name in ("ecs", "elbv2", "servicediscovery", "ec2", "secretsmanager"))
    return [*ecs.list_services()["serviceArns"], *ecs.list_tasks()["taskArns"], *ecs.list_task_definitions()["taskDefinitionArns"],
            *elb.describe_load_balancers()["LoadBalancers"], *elb.describe_target_groups()["TargetGroups"],
            *names.list_namespaces()["Namespaces"], *secrets.list_secrets()["SecretList"], *lab.directory.glob("compose/*"),
            *(group for group in ec2.describe_security_groups()["SecurityGroups"] if group["GroupName"] != "default")]


def volumes(lab):
    return [each["name"] for each in json.loads(lab.run_cais("volumes", "list", "--json", "--dir", lab.directory).stdout)["volumes"]]
