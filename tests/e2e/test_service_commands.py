"""`cais services`: the condition of services, and whether its changes report what really happened."""
import json

import pytest

import guide
from failing_app import serve, status_of
from harness import HANG_S, wait_until

LAB = ("--workers", "3", "--runtime", "process")


@pytest.fixture(scope="module", autouse=True)
def readings_each_second():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CAIS_METRICS_EVERY_MS", "1000")
        yield


def services(lab, *words, status=0):
    done = lab.run_cais("services", *words, "--dir", lab.directory, timeout=2 * HANG_S)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def shown(lab, name):
    return json.loads(services(lab, "show", name, "--json").stdout)


def problems(lab, name):
    return {each["kind"]: each["text"] for each in shown(lab, name)["problems"]}


def create(lab, name, script, memory=16, count=1, **more):
    ecs = lab.client()
    ecs.register_task_definition(family=name, containerDefinitions=[
        {"name": "main", "image": "none", "memory": memory, "stopTimeout": 1, "command": ["sh", "-c", script]}])
    ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=count, **more)


@pytest.fixture(scope="module")
def search(lab, tmp_path_factory):
    return serve(lab, "search", tmp_path_factory.mktemp("search"))


def test_the_table_shows_an_address_that_responds(lab, search):
    assert ["search", "steady", "1/1", search, "-"] in [line.split() for line in services(lab).stdout.splitlines()]
    assert status_of(search) == 200


@pytest.mark.parametrize("code", [500, 502])
def test_failed_requests_degrade_a_service_on_every_manager_until_they_end(lab, search, code):
    def conditions(path, status):
        assert [status_of(search + path) for _ in range(10)] == [status] * 10
        return {lab.post('{"match": "search"}', "Cais.GetOverview", api=manager["api"])[1]["services"][0]["condition"]
                for manager in lab.managers().values()}
    table = wait_until("it is degraded", lambda: conditions(f"/{code}", code) == {"DEGRADED"} and
                       "of requests fail" in (printed := services(lab).stdout) and printed)
    guide.assert_shown("of requests fail", table, varying=r"\d+")
    wait_until("it is steady", lambda: conditions("/", 200) == {"STEADY"})


def test_only_its_own_alarms_degrade_a_service_and_not_those_that_scale(lab, search):
    cloudwatch, scaling = lab.client(service="cloudwatch"), lab.client(service="application-autoscaling")
    group = lab.client(service="elbv2").describe_target_groups(Names=["search"])["TargetGroups"][0]
    target = {"ServiceNamespace": "ecs", "ResourceId": "service/default/search", "ScalableDimension": "ecs:service:DesiredCount"}
    scaling.register_scalable_target(**target, MinCapacity=1, MaxCapacity=1)
    policy = scaling.put_scaling_policy(**target, PolicyName="in", PolicyType="StepScaling", StepScalingPolicyConfiguration={
        "AdjustmentType": "ChangeInCapacity", "StepAdjustments": [{"MetricIntervalLowerBound": 0, "ScalingAdjustment": -1}]})["PolicyARN"]
    own = {"ClusterName": "default", "ServiceName": "search"}
    alarms = {"service": own, "idle": own, "other": {**own, "ServiceName": "other"}, "group": {"TargetGroup": group["TargetGroupArn"].split(":")[-1]},
              "balancer": {"LoadBalancer": group["LoadBalancerArns"][0].split(":loadbalancer/")[1]}}
    for name, dimensions in alarms.items():
        cloudwatch.put_metric_alarm(AlarmName=name, Namespace="shop", MetricName="none", Statistic="Sum", Period=60, EvaluationPeriods=1,
                                    Dimensions=[{"Name": key, "Value": value} for key, value in dimensions.items()], Threshold=1,
                                    ComparisonOperator="GreaterThanThreshold", TreatMissingData="ignore", AlarmActions=[policy] * (name == "idle"))
        cloudwatch.set_alarm_state(AlarmName=name, StateValue="ALARM", StateReason="a test")
    service = shown(lab, "search")
    assert service["condition"] == "DEGRADED"
    assert {each["alarm"] for each in service["problems"] if "alarm" in each} == {"service", "group", "balancer"}
    assert {each["name"] for each in service["alarms"]} == set(alarms) - {"other"}
    cloudwatch.delete_alarms(AlarmNames=list(alarms))
    scaling.deregister_scalable_target(**target)


@pytest.mark.slow
def test_scale_restart_and_rollback_end_when_the_tasks_are_healthy(lab, tmp_path):
    def tasks():
        return {task["id"]: task["taskDefinition"] for task in shown(lab, "cart")["tasks"] if task["desiredStatus"] == "RUNNING"}
    serve(lab, "cart", tmp_path)
    assert "no earlier task definition" in services(lab, "rollback", "cart", status=1).stderr
    serve(lab, "cart", tmp_path, "--env", "V=2")
    assert services(lab, "scale", "cart", 2).stdout.startswith("cart is steady: 2 of 2 running")
    assert [each["TargetHealth"]["State"] for each in shown(lab, "cart")["targets"]].count("healthy") == 2
    before = tasks()
    assert json.loads(services(lab, "restart", "cart", "--json").stdout)["condition"] == "STEADY"
    assert not before.keys() & tasks().keys()
    services(lab, "rollback", "cart")
    assert list(tasks().values()) == ["cart:1"] * 2

    (tmp_path / "sick").touch()
    wait_until("its targets are unhealthy", lambda: "UNHEALTHY" in problems(lab, "cart"))
    assert "arn:" not in services(lab, "show", "cart").stdout
    services(lab, "remove", "cart")


@pytest.mark.slow
def test_a_restart_whose_tasks_crash_fails_and_the_rollback_shows(lab, tmp_path):
    serve(lab, "mail", tmp_path)
    (tmp_path / "crash").touch()
    done = services(lab, "restart", "mail", status=1)
    assert "no STRIPE_KEY" in done.stdout and "waiting for mail" in done.stderr
    assert "no STRIPE_KEY" in wait_until("it was rolled back", lambda: problems(lab, "mail").get("ROLLED_BACK"))


@pytest.mark.slow
def test_a_crash_loop_is_explained_and_rolled_back(lab, tmp_path):
    ecs = lab.client()
    serve(lab, "pay", tmp_path)
    container = ecs.describe_task_definition(taskDefinition="pay")["taskDefinition"]["containerDefinitions"][0]
    ecs.register_task_definition(family="pay", containerDefinitions=[{**container, "environment": [{"name": "CRASH", "value": "1"}]}])
    ecs.update_service(service="pay", taskDefinition="pay:2", deploymentConfiguration={"deploymentCircuitBreaker": {"enable": False, "rollback": False}})
    text = wait_until("it fails", lambda: problems(lab, "pay").get("TASKS_FAILING"))
    assert "of pay:2 failed" in text and "no STRIPE_KEY" in text
    assert services(lab, "rollback", "pay").stdout.startswith("pay is steady")
    assert shown(lab, "pay")["taskDefinition"] == "pay:1"
    assert "already rolled back" in services(lab, "rollback", "pay", status=1).stderr


@pytest.mark.slow
def test_tasks_without_health_checks_that_exit_are_no_success_and_are_remembered(lab, tmp_path):
    create(lab, "job", f"test -e {tmp_path}/fixed && exec sleep 999; sleep 0.3; exit 3", count=0)
    assert "keeps starting tasks that fail" in services(lab, "scale", "job", 2, status=1).stderr
    (tmp_path / "fixed").touch()
    wait_until("only the crashes are left", lambda: list(problems(lab, "job")) == ["CRASHES"])
    assert services(lab, "scale", "job", 0).stdout.startswith("job is steady: 0 of 0")


@pytest.mark.slow
def test_a_task_that_fits_nowhere_times_out(lab):
    create(lab, "huge", "true", memory=1000000, count=0, tags=[{"key": "compose:project", "value": "shop"}])
    assert "--timeout" in services(lab, "scale", "huge", 1, "--timeout", "1s", status=1).stderr
    assert "insufficient memory" in wait_until("it waits", lambda: problems(lab, "huge").get("WAITING"))
    assert "cais compose down -p shop" in services(lab, "remove", "huge").stderr


@pytest.mark.slow
def test_a_failed_deployment_is_not_scaled_up_but_can_be_scaled_to_zero(lab):
    ecs = lab.client()
    ecs.register_task_definition(family="broken", containerDefinitions=[{"name": "main", "image": "none", "memory": 16, "command": ["/not-there"]}])
    ecs.create_service(serviceName="broken", taskDefinition="broken", desiredCount=3,
                       deploymentConfiguration={"deploymentCircuitBreaker": {"enable": True, "rollback": False}})
    assert "not-there" in wait_until("it has failed", lambda: problems(lab, "broken").get("DEPLOYMENT_FAILED"))
    assert "starts no more tasks" in services(lab, "scale", "broken", 4, status=1).stderr
    services(lab, "scale", "broken", 0)


@pytest.mark.slow
def test_rules_and_names_are_addresses(lab, search):
    elb, names = lab.client(service="elbv2"), lab.client(service="servicediscovery")
    own = elb.describe_target_groups(Names=["search"])["TargetGroups"][0]
    listener = elb.describe_listeners(LoadBalancerArn=own["LoadBalancerArns"][0])["Listeners"][0]
    group = elb.create_target_group(Name="api", Protocol="HTTP", Port=80, VpcId=own["VpcId"])["TargetGroups"][0]["TargetGroupArn"]
    elb.create_rule(ListenerArn=listener["ListenerArn"], Priority=1, Actions=[{"Type": "forward", "TargetGroupArn": group}],
                    Conditions=[{"Field": "host-header", "Values": ["shop.test"]}, {"Field": "path-pattern", "Values": ["/api/*"]}])
    names.create_private_dns_namespace(Name="inner", Vpc=own["VpcId"])
    name = names.create_service(Name="api", NamespaceId=names.list_namespaces()["Namespaces"][0]["Id"],
                                DnsConfig={"DnsRecords": [{"Type": "SRV", "TTL": 5}]})["Service"]["Arn"]
    port = {"containerName": "main", "containerPort": own["Port"]}
    lab.client().create_service(serviceName="api", taskDefinition="search", desiredCount=0,
                                loadBalancers=[{"targetGroupArn": group, **port}], serviceRegistries=[{"registryArn": name, **port}])
    assert shown(lab, "api")["addresses"] == [f"http://shop.test:{listener['Port']}/api/", "api.inner"]
    assert shown(lab, "search")["addresses"] == [search]


@pytest.mark.slow
def test_other_clusters_are_listed_in_pages_and_suggested(lab, search):
    ecs, names = lab.client(), [f"idle{number}" for number in range(205)]
    ecs.create_cluster(clusterName="many")
    for name in reversed(names):
        ecs.create_service(cluster="many", serviceName=name, taskDefinition="search", desiredCount=0)
    assert [each["name"] for each in json.loads(services(lab, "--cluster", "many", "--json").stdout)["services"]] == names
    assert services(lab).stdout.count("\nmany ") == len(names)
    assert "`idle7 --cluster many`" in services(lab, "restart", "idle7", status=1).stderr


@pytest.mark.parametrize("words, status, error", [
    ("show serach", 1, "did you mean search?"), ("remove serach", 1, "did you mean search?"), ("scale nothing 1", 1, "lists them"),
    ("--cluster nowhere", 1, "no cluster nowhere"), ("scale search", 2, "number of tasks"), ("scale search 1x", 2, "number of tasks"),
    ("restart search --no-wait --timeout 1s", 2, "cannot be combined"), ("restart search --timeout soon", 2, "must be a time"),
    ("remove search --no-wait", 2, "--no-wait"), ("rollback search --to 0", 2, "--to must"), ("rollback search --to 99", 1, "efinition")])
@pytest.mark.slow
def test_usage_errors_are_reported_and_change_nothing(lab, search, words, status, error):
    before = shown(lab, "search")["deploymentId"]
    assert error in services(lab, *words.split(), status=status).stderr
    assert shown(lab, "search")["deploymentId"] == before


@pytest.mark.slow
def test_commands_avoid_a_paused_manager(lab):
    first = next(path.name for path in lab.directory.iterdir() if (path / "operator.sock").exists())
    lab.cais("stop", first)
    try:
        wait_until("another one responds", lambda: lab.run_cais("services", "--dir", lab.directory).returncode == 0)
    finally:
        lab.cais("cont", first)
