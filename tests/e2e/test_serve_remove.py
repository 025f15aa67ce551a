"""`cais services remove` also deletes what `cais lab serve` created, and nothing else."""
import json

import pytest

import advice
import harness
from balanced import PROGRAM
from harness import wait_until

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
TAG = "cais.created-for"
ALL = ["service", "listener", "load balancer", "task definition", "target group"]


class Served:
    def __init__(self, lab, name, is_tagged):
        self.lab, self.name, self.is_tagged = lab, name, is_tagged
        self.ecs, self.elb = lab.client(), lab.client(service="elbv2")

    def serve(self, count=0):
        """Without tags, the resources are as 0.2.0 created them."""
        self.lab.cais("serve", self.name, "--count", count, *([] if count else ["--no-wait"]), "--", *PROGRAM)
        self.group = self.elb.describe_target_groups(Names=[self.name])["TargetGroups"][0]["TargetGroupArn"]
        self.balancer = self.elb.describe_load_balancers(Names=[self.name])["LoadBalancers"][0]["LoadBalancerArn"]
        self.listener = self.elb.describe_listeners(LoadBalancerArn=self.balancer)["Listeners"][0]["ListenerArn"]
        if not self.is_tagged:
            self.ecs.untag_resource(resourceArn=self.definitions()[-1], tagKeys=[TAG])
            for arn in (self.group, self.balancer, self.listener):
                self.elb.remove_tags(ResourceArns=[arn], TagKeys=[TAG])

    def definitions(self):
        return self.ecs.list_task_definitions(familyPrefix=self.name)["taskDefinitionArns"]

    def left(self):
        groups, balancers = self.elb.describe_target_groups()["TargetGroups"], self.elb.describe_load_balancers()["LoadBalancers"]
        return (["load balancer" for one in balancers if one["LoadBalancerName"] == self.name] +
                ["task definition" for _ in self.definitions()] + ["target group" for one in groups if one["TargetGroupName"] == self.name])

    def remove(self):
        done = self.lab.run_cais("services", "remove", self.name, "--json", "--dir", self.lab.directory)
        assert done.returncode == 0, done.stderr
        result = json.loads(done.stdout)
        return [one["type"] for one in result["removed"]], {one["type"]: one["reason"] for one in result["kept"]}


@pytest.fixture(params=["tagged", "untagged"])
def web(lab, request):
    return Served(lab, f"{request.param}-{request.node.location[1]}", request.param == "tagged")


def test_everything_goes_and_the_name_is_free_at_once(web):
    web.serve(count=1)
    assert web.remove() == (ALL, {}) and web.left() == []
    web.serve()


@pytest.mark.parametrize("done", [1, 2, 3, 4])
def test_an_interrupted_removal_is_finished(web, done):
    web.serve()
    steps = [lambda: web.ecs.delete_service(service=web.name), lambda: web.elb.delete_listener(ListenerArn=web.listener),
             lambda: web.elb.delete_load_balancer(LoadBalancerArn=web.balancer),
             lambda: web.ecs.deregister_task_definition(taskDefinition=web.definitions()[0])]
    for step in steps[:done]:
        step()
    assert web.remove() == (ALL[done:], {}) and web.left() == []


def test_remove_keeps_user_resources_with_the_same_name(web):
    web.elb.create_load_balancer(Name=web.name)
    web.ecs.register_task_definition(family=web.name, containerDefinitions=[{"name": "main", "image": "mine", "memory": 256}])
    own = web.definitions()
    web.serve()
    web.remove()
    assert web.left() == ["load balancer", "task definition"] and web.definitions() == own


def refusal(web):
    done = web.lab.run_cais("lab", "serve", web.name, "--count", 0, "--dir", web.lab.directory, "--", *PROGRAM)
    assert done.returncode == 1, done.stdout
    return done.stderr


def register_by_hand(web):
    container = {"name": "main", "image": "mine", "memory": 512, "portMappings": [{"containerPort": 80}]}
    return web.ecs.register_task_definition(family=web.name, containerDefinitions=[container])["taskDefinition"]["taskDefinitionArn"]


def test_a_service_of_the_user_is_not_replaced(lab):
    web = Served(lab, "by-hand", True)
    own = register_by_hand(web)
    web.ecs.create_service(serviceName=web.name, taskDefinition=own, desiredCount=0)
    assert "the service by-hand exists, and this command did not create it" in refusal(web)
    assert web.left() == ["task definition"]
    lab.cais("open", web.name, "--no-wait")
    terminal = advice.Terminal(lab.directory)
    terminal.show(refusal(web))
    assert web.definitions() == [own] == [web.ecs.describe_services(services=[web.name])["services"][0]["taskDefinition"]]
    terminal.follow("it with `cais services remove %s`")
    web.serve()


def test_a_target_group_of_the_user_is_not_joined(lab):
    web = Served(lab, "grouped", True)
    vpc = lab.client(service="ec2").describe_vpcs()["Vpcs"][0]["VpcId"]
    web.elb.create_target_group(Name=web.name, Protocol="HTTP", Port=80, VpcId=vpc)
    assert "the target group grouped exists" in refusal(web) and web.left() == ["target group"]


def test_a_release_follows_a_revision_of_the_user(web):
    web.serve()
    for deregisters in (False, True):
        earlier = web.definitions()
        web.ecs.update_service(service=web.name, taskDefinition=register_by_hand(web))
        for arn in earlier if deregisters else []:
            web.ecs.deregister_task_definition(taskDefinition=arn)
        web.serve()
        assert web.ecs.describe_services(services=[web.name])["services"][0]["taskDefinition"] == web.definitions()[-1]


def test_a_rule_of_the_user_keeps_the_address(web):
    web.serve()
    web.elb.create_rule(ListenerArn=web.listener, Priority=1, Conditions=[{"Field": "path-pattern", "Values": ["/old"]}],
                        Actions=[{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "410"}}])
    assert web.remove()[1] == {"listener": "its rules were changed", "load balancer": "it still has a listener",
                               "target group": "a listener uses it"}
    assert len(web.elb.describe_rules(ListenerArn=web.listener)["Rules"]) == 2


def test_a_release_deletes_only_the_listener_that_it_created(web):
    def ports():
        return sorted(each["Port"] for each in web.elb.describe_listeners(LoadBalancerArn=web.balancer)["Listeners"])

    def release(*words):
        web.lab.cais("serve", web.name, "--count", 0, *words, "--", *PROGRAM)
    web.serve()
    moved, added, again = (harness.free_port() + offset for offset in range(3))
    release("--port", moved)
    assert ports() == [moved]
    web.elb.create_listener(LoadBalancerArn=web.balancer, Protocol="HTTP", Port=added,
                            DefaultActions=[{"Type": "forward", "TargetGroupArn": web.group}])
    release()
    assert ports() == [moved, added]
    release("--port", again)
    assert ports() == [added, again]
    web.elb.delete_load_balancer(LoadBalancerArn=web.balancer)


def test_remove_keeps_resources_until_no_other_service_uses_them(web):
    web.serve()
    web.ecs.create_cluster(clusterName="other")
    web.ecs.create_service(cluster="other", serviceName="twin", taskDefinition=web.name, desiredCount=0,
                           loadBalancers=[{"targetGroupArn": web.group, "containerName": "main", "containerPort": 80}])
    removed, kept = web.remove()
    assert removed == ["service"] and kept["listener"] == kept["task definition"] == kept["target group"] == "the service twin uses it"
    web.ecs.delete_service(cluster="other", service="twin")
    wait_until("it is gone", lambda: not web.ecs.list_services(cluster="other")["serviceArns"])
    assert web.remove() == (ALL[1:], {})
