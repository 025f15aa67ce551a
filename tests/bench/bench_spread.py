"""How long a changed rule, and a new member of a group, take to reach 100 workers. Needs root.

A lab with containers, and a task on each worker. A worker has the map when it has written DIR/network-map, and enforces
the rule when it has written DIR/filter/applied."""
import statistics
import time

import common
import container_images
import harness

ROUNDS = common.size(9, 1)
WORKERS = common.size(100, 2)
STEP = common.size(10, 2)  # Tasks that start together. Each start makes nft read all tables of the machine.
BOUND_S = 60


def newest(folders, file):
    """File times lag behind the clock by up to a tick, so only another file time shows that a write is new."""
    return max((folder / file).stat().st_mtime for folder in folders)


def last_written(folders, file, after):
    """Wait until all these workers have written this file since `after`, and return the latest time."""
    def all_written():
        found = [(folder / file).stat() for folder in folders]
        return all(each.st_size and each.st_mtime > after for each in found) and max(each.st_mtime for each in found)
    return harness.wait_until(f"all workers have written {file}", all_written, BOUND_S, every=0.25)


def run(rounds):
    common.need_containers()
    with common.running_lab("spread", "--workers", str(WORKERS), "--runtime", "runc") as lab:
        ecs, ec2 = lab.client(), lab.client(service="ec2")
        servers, clients = (ec2.create_security_group(GroupName=name, Description=name)["GroupId"] for name in ("servers", "clients"))
        subnets = [subnet["SubnetId"] for subnet in ec2.describe_subnets()["Subnets"]]

        def network(group):
            return {"awsvpcConfiguration": {"subnets": subnets, "securityGroups": [group]}}

        def allow(port):
            """Return the time of the request."""
            asked = time.time()
            ec2.authorize_security_group_ingress(GroupId=servers, IpPermissions=[
                {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "UserIdGroupPairs": [{"GroupId": clients}]}])
            return asked

        def join(_):
            """Return when the new member's containers started."""
            arn = ecs.run_task(taskDefinition="idle", networkConfiguration=network(clients))["tasks"][0]["taskArn"]
            return harness.wait_until("it runs", lambda: ecs.describe_tasks(tasks=[arn])["tasks"][0].get("startedAt"), BOUND_S,
                                      every=0.25).timestamp()

        ecs.register_task_definition(family="idle", networkMode="awsvpc", containerDefinitions=[
            {"name": "main", "image": container_images.make_image(lab.directory / "image"), "memory": 16, "command": ["sleep", "3600"],
             "stopTimeout": 2}])
        allow(1)
        ecs.create_service(serviceName="servers", taskDefinition="idle", desiredCount=0, networkConfiguration=network(servers),
                           placementConstraints=[{"type": "distinctInstance"}])
        for count in range(STEP, WORKERS + 1, STEP):
            ecs.update_service(service="servers", desiredCount=count)
            harness.wait_until(f"{count} tasks run", lambda count=count: ecs.describe_services(
                services=["servers"])["services"][0]["runningCount"] == count, BOUND_S, every=0.5)
        watched = {"map": ([lab.directory / f"w{number}" for number in range(1, WORKERS + 1)], "network-map"),
                   "filter": ([file.parents[1] for file in lab.directory.glob("w*/filter/applied")], "filter/applied")}
        started = newest(*watched["filter"])
        allow(2)
        last_written(*watched["filter"], started)
        found = {}
        for number in range(rounds or ROUNDS):
            for change, make in (("rule", allow), ("member", join)):
                before = {name: newest(*each) for name, each in watched.items()}
                began = make(3 + number)
                for name, (folders, file) in watched.items():
                    found.setdefault(f"spread_{change}_{name}_ms", []).append((last_written(folders, file, before[name]) - began) * 1000)
        return {name: round(statistics.median(values)) for name, values in found.items()}
