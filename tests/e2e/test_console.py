"""The console in Chromium: every page, what its buttons do, and who may press them."""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.exceptions
import botocore.httpsession
import pytest

import failing_app
import harness
from conftest import KEPT
from managers import NET, Managers

LAB = ("--workers=3", "--runtime=process")
TOOLS = pathlib.Path(os.environ.get("CAIS_BROWSER_TOOLS", harness.ROOT / "build" / "browser"))
MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"

pytestmark = pytest.mark.skipif(not (TOOLS / "installed.json").is_file() or not shutil.which("chromium"),
                                reason="no chromium, or no Playwright: tests/console/install build/browser")


@pytest.fixture(scope="module", autouse=True)
def usage_each_second():
    os.environ["CAIS_METRICS_EVERY_MS"] = "1000"
    yield
    del os.environ["CAIS_METRICS_EVERY_MS"]


@pytest.fixture(scope="module")
def browse():
    """Run a test from tests/console/tests.mjs in a new profile of a shared browser. A failure leaves a screenshot."""
    words = ["node", harness.ROOT / "tests/console/tests.mjs", f"--host-resolver-rules=MAP manager.test {NET}1"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "CAIS_BROWSER_TOOLS": str(TOOLS)}) as child:
        def play(test, endpoint, **given):
            given |= {"test": test, "console": f"{endpoint}/console", "screenshot": str(KEPT / f"console-{test}.png")}
            print(json.dumps(given), file=child.stdin, flush=True)
            wrong = json.loads(child.stdout.readline() or '"the browser has ended"')
            assert wrong is None, wrong
        yield play


def define(ecs, family, *command, memory=16, volumes=()):
    shared = {"scope": "shared", "autoprovision": True}
    ecs.register_task_definition(family=family, volumes=[{"name": name, "dockerVolumeConfiguration": shared} for name in volumes], containerDefinitions=[
        {"name": "main", "image": "busybox", "cpu": 64, "memory": memory, "stopTimeout": 1, "command": command,
         "mountPoints": [{"sourceVolume": name, "containerPath": f"/{name}"} for name in volumes]}])


def wait_deployed(lab, name):
    harness.wait_until(f"{name} is deployed",
                       lambda: [each["rolloutState"] for each in lab.service(name)["deployments"]] == ["COMPLETED"])


def add_queues_and_inventory(lab):
    sqs, names, fis = (lab.client(service=service) for service in ("sqs", "servicediscovery", "fis"))
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="dead")["QueueUrl"], MessageBody="poison")
    sqs.create_queue(QueueName="orders", Attributes={"RedrivePolicy": json.dumps(
        {"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead", "maxReceiveCount": 3})})
    names.create_http_namespace(Name="shop.test")
    names.create_service(Name="db", NamespaceId=names.list_namespaces()["Namespaces"][0]["Id"], Description=MARKUP)
    lab.client(service="logs").create_log_group(logGroupName="/shop/db")
    role = lab.client(service="iam").create_role(RoleName="fis", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "fis.amazonaws.com"}, "Action": "sts:AssumeRole"}]}))["Role"]["Arn"]
    template = fis.create_experiment_template(description="wait", roleArn=role, stopConditions=[{"source": "none"}],
                                              actions={"wait": {"actionId": "aws:fis:wait", "parameters": {"duration": "PT1H"}}})
    fis.start_experiment(experimentTemplateId=template["experimentTemplate"]["id"])


@pytest.fixture(scope="module")
def cluster(lab):
    """The lab with services, an alarm and a metric, and with markup wherever users may write it."""
    lab.web(3)
    ecs, cloudwatch = lab.client(), lab.client(service="cloudwatch")
    define(ecs, "shop", "sleep", "999")
    define(ecs, "huge", "sleep", "999", memory=100000)
    define(ecs, "talker", "sh", "-c", f"echo 'said first {MARKUP}'; until [ -e {lab.directory}/go ]; do sleep 0.1; done; "
                                      f"echo said later >&2; until [ -e {lab.directory}/go-on ]; do sleep 0.1; done; "
                                      "echo said last; exec sleep 999", volumes=["diary"])
    for name, count in (("shop", 2), ("huge", 1), ("talker", 1)):
        ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=count)
    cloudwatch.put_metric_data(Namespace="shop", MetricData=[
        {"MetricName": "orders", "Dimensions": [{"Name": "kind", "Value": MARKUP}], "Value": 42, "Timestamp": time.time() - 60 * back}
        for back in range(5)])
    cloudwatch.put_metric_data(Namespace="shop", MetricData=[
        {"MetricName": "refunds", "Value": 0.0008, "Timestamp": time.time() - 60 * back} for back in range(5)])
    cloudwatch.put_metric_alarm(AlarmName=MARKUP, Namespace="shop", MetricName="none", Statistic="Sum", Period=60, EvaluationPeriods=1,
                                Threshold=1, ComparisonOperator="GreaterThanThreshold", TreatMissingData="ignore")
    cloudwatch.set_alarm_state(AlarmName=MARKUP, StateValue="ALARM", StateReason=MARKUP)
    assert lab.post(json.dumps({"currency": "EUR", "prices": [{"vcpuHour": 4, "gbHour": 1}]}), "Cais.PutPrices")[0] == 200
    lab.client(service="acm").request_certificate(DomainName="shop.example.test", KeyAlgorithm="EC_prime256v1")
    add_queues_and_inventory(lab)
    wait_deployed(lab, "shop")
    return lab


def test_a_failing_service_is_found_and_rolled_back_in_three_clicks(browse, cluster):
    ecs = cluster.client()
    define(ecs, "shop", "/not-there")
    ecs.update_service(service="shop", taskDefinition="shop:2")
    browse("roll_back", cluster.endpoint)
    assert cluster.service("shop")["taskDefinition"].endswith("/shop:1")


@pytest.mark.parametrize("dark_and_narrow", [False, True])
def test_every_page_is_accessible_and_users_text_stays_text(browse, cluster, dark_and_narrow):
    ecs = cluster.client()
    stopped = ecs.run_task(taskDefinition="shop:1")["tasks"][0]["taskArn"].rsplit("/", 1)[1]
    ecs.stop_task(task=stopped, reason=MARKUP)
    worker = cluster.tasks()[0].worker.rsplit("/", 1)[1]
    browse("every_page", cluster.endpoint, markup=MARKUP, darkAndNarrow=dark_and_narrow, pages=[
        ("", f"Alarm {MARKUP}"), ("services", "talker"), ("services/default/huge", "insufficient memory"),
        ("services/default/talker/logs", f"said first {MARKUP}"), ("services/default/web/metrics", "CPU, in percent"),
        ("tasks", "talker"), (f"tasks/default/{stopped}", MARKUP), ("machines", "Leader"), (f"machines/{worker}", "Memory reserved"),
        ("events", "has reached a steady state"), ("alarms", MARKUP), ("cost", "All tasks"), ("backups", "No schedule"),
        (f"alarms/{urllib.parse.quote(MARKUP, safe='')}", "Sum of none > 1"), ("services/default/talker", "diary"),
        ("queues", "1 dead letter"), ("queues/orders", "1 dead letter in dead"), ("inventory", "db.shop.test"), ("inventory", "Running"),
        ("volumes", "diary"), ("certificates", "89 days"), ("lab", "always answered"), ("nowhere", "no such page")])


@pytest.mark.slow
def test_a_service_that_returns_errors_is_found_by_its_alarm_and_shows_what_changed(browse, cluster, tmp_path):
    for words in ([], ["--env", "BAD=1"]):
        url = failing_app.serve(cluster, "search", tmp_path, *words)
    balancer = cluster.client(service="elbv2").describe_load_balancers(Names=["search"])["LoadBalancers"][0]["LoadBalancerArn"]
    cloudwatch = cluster.client(service="cloudwatch")
    cloudwatch.put_metric_alarm(AlarmName="search/5xx", AlarmDescription="See the runbook", Namespace="AWS/ApplicationELB",
                                MetricName="HTTPCode_Target_5XX_Count", Statistic="Sum", Period=10, EvaluationPeriods=1, Threshold=1,
                                Dimensions=[{"Name": "LoadBalancer", "Value": balancer.split(":loadbalancer/")[1]}],
                                ComparisonOperator="GreaterThanThreshold")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        browsing = pool.submit(browse, "degraded", cluster.endpoint, address=url, darkAndNarrow=True)
        while not concurrent.futures.wait([browsing], timeout=0.1).done:
            failing_app.status_of(f"{url}/500")
    cloudwatch.delete_alarms(AlarmNames=["search/5xx"])
    cluster.client().delete_service(service="search", force=True)
    browsing.result()


@pytest.mark.slow
def test_a_dashboard_draws_its_widgets(browse, cluster):
    cluster.client(service="cloudwatch").put_dashboard(DashboardName="shop", DashboardBody=json.dumps({"widgets": [
        {"type": "text", "width": 24, "properties": {"markdown": f"# Shop\n{MARKUP}"}},
        {"type": "metric", "width": 12, "properties": {"title": "Orders", "period": 60, "metrics": [
            ["shop", "orders", "kind", MARKUP, {"id": "orders", "visible": False}], ["...", {"stat": "Maximum", "label": "most"}],
            [".", "refunds"], [{"expression": "orders * 2", "label": "twice"}]]}},
        {"type": "alarm", "width": 12, "properties": {"title": "Watched", "alarms": [f"arn:aws:cloudwatch:us-east-1:0:alarm:{MARKUP}", "gone"]}},
        {"type": "log", "properties": {"title": {"tag": "img", "attributes": {}, "children": []}}}, {"properties": {"metrics": 1}}]}))
    browse("dashboard", cluster.endpoint, markup=MARKUP)


@pytest.mark.slow
def test_a_crash_loop_is_one_line(browse, cluster):
    ecs = cluster.client()
    define(ecs, "loop", "sh", "-c", "echo process $$ gives up >&2; exit 1")
    ecs.create_service(serviceName="loop", taskDefinition="loop", desiredCount=3)
    browse("crash_loop", cluster.endpoint)
    ecs.delete_service(service="loop", force=True)


@pytest.mark.slow
def test_the_console_continues_a_paused_deployment_and_stops_a_task(browse, cluster):
    service = {"serviceName": "staged", "taskDefinition": "shop:1", "desiredCount": 1, "deploymentConfiguration": {
        "strategy": "BLUE_GREEN", "bakeTimeInMinutes": 0, "lifecycleHooks": [{"targetType": "PAUSE", "lifecycleStages": ["POST_SCALE_UP"]}]}}
    assert cluster.post(json.dumps(service), harness.TARGET + "CreateService")[0] == 200
    browse("continue_and_stop", cluster.endpoint)


@pytest.mark.slow
def test_a_deployment_that_ends_while_the_dialog_is_open_is_still_rolled_back(browse, cluster):
    ecs = cluster.client()
    define(ecs, "staged", "sleep", "999")
    ecs.update_service(service="staged", taskDefinition="staged:1")
    browse("roll_back_too_late", cluster.endpoint)
    assert cluster.service("staged")["taskDefinition"].endswith("/shop:1")
    ecs.delete_service(service="staged", force=True)


@pytest.mark.slow
def test_small_numbers_fit_on_an_axis(browse, cluster):
    browse("small_numbers", cluster.endpoint)


@pytest.mark.slow
def test_a_schedule_without_a_backup_is_not_called_missing(browse, cluster):
    browse("no_backup_yet", cluster.endpoint)


@pytest.mark.slow
def test_logs_follow(browse, cluster):
    browse("follow_logs", cluster.endpoint, go=str(cluster.directory / "go"))


@pytest.mark.slow
def test_a_search_through_many_tasks_is_not_repeated_with_each_change(browse, cluster):
    browse("long_search", cluster.endpoint)


@pytest.mark.slow
def test_the_page_of_a_task_that_waits_gets_its_worker(browse, cluster):
    browse("late_worker", cluster.endpoint, task=cluster.client().list_tasks(serviceName="talker")["taskArns"][0].rsplit("/", 1)[1])


@pytest.mark.slow
def test_a_service_is_scaled_and_deployed_by_the_keyboard(browse, cluster):
    cluster.client().register_task_definition(**json.loads(harness.SAMPLE.read_text()))
    browse("scale_and_deploy_by_keyboard", cluster.endpoint)
    assert {task.definition for task in cluster.wait_serving(6)} == {"web:1"}


def test_a_user_sees_the_buttons_that_her_policy_allows_and_is_refused_the_others(browse, cluster):
    iam = cluster.client(service="iam")
    iam.create_user(UserName="ann")
    iam.put_user_policy(UserName="ann", PolicyName="shop", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["ecs:List*", "ecs:Describe*", "cais:GetOverview", "cais:List*"], "Resource": "*"},
        {"Effect": "Allow", "Action": "ecs:UpdateService", "Resource": "arn:aws:ecs:*:*:service/default/shop"}]}))
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    browse("limited_user", cluster.endpoint, key={"id": key["AccessKeyId"], "secret": key["SecretAccessKey"]})
    ecs = harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]).client(
        "ecs", endpoint_url=cluster.endpoint)
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDenied"):
        ecs.update_service(service="web", desiredCount=0)


def test_calls_that_are_checked_get_the_verdicts_of_calls_that_are_made(cluster):
    """An IAM call that names no user refers to the caller. A session is authorized only when it is opened."""
    iam = cluster.client(service="iam")
    user = iam.create_user(UserName="eve")["User"]
    iam.put_user_policy(UserName="eve", PolicyName="own", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "iam:GetUser", "Resource": user["Arn"]},
        {"Effect": "Allow", "Action": "cais:ExecInTask", "Resource": "*"}]}))
    key = iam.create_access_key(UserName="eve")["AccessKey"]
    session = harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
    assert session.client("iam", endpoint_url=cluster.endpoint).get_user()["User"]["Arn"] == user["Arn"]
    question = base64.b64encode(b"\n\x03web:\x04\n\x02sh").decode()  # ask.Question{task: "web", exec: {argv: "sh"}}
    calls = [{"target": "AWSIdentityManagementV20100508.GetUser", "request": "{}"},
             {"target": "Cais.ExecInTask", "request": json.dumps({"question": question})}]
    request = botocore.awsrequest.AWSRequest("POST", f"{cluster.endpoint}/", data=json.dumps({"calls": calls}).encode(), headers={
        "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "Cais.CheckAccess"})
    botocore.auth.SigV4Auth(session.get_credentials(), "cais", "us-east-1").add_auth(request)
    own, command = json.loads(botocore.httpsession.URLLib3Session().send(request.prepare()).content)["verdicts"]
    assert own["allowed"], own
    assert not command["allowed"] and "opens a session" in command["reason"], command


def test_a_page_of_another_origin_cannot_press_the_faults(browse, cluster):
    port = harness.free_port()
    with subprocess.Popen(["busybox", "httpd", "-f", "-p", f"127.0.0.1:{port}", "-h", harness.ROOT / "server/console"]) as server:
        try:
            harness.wait_until("another site answers", lambda: harness.fetch(("127.0.0.1", port)))
            browse("other_origin", cluster.endpoint, elsewhere=f"http://127.0.0.1:{port}/", panel=f"http://127.0.0.1:{cluster.port + 1}")
        finally:
            server.kill()
    assert cluster.workers()["w1"]["state"] == "running"


@pytest.mark.slow
def test_a_zone_is_evacuated_and_a_worker_drained(browse, cluster):
    browse("drain_and_evacuate", cluster.endpoint)


@pytest.mark.slow
def test_the_leaders_zone_fails_and_returns(browse, cluster):
    leader = cluster.leader()
    browse("fail_zone", cluster.endpoint, zone=cluster.managers()[leader]["zone"], manager=leader)
    cluster.wait_serving(6)


@pytest.mark.slow
def test_an_outage_shows_a_zone_without_power(browse, cluster):
    zone = cluster.managers()[cluster.followers()[0]]["zone"]
    cluster.cais("inject", "outage", f"zone:{zone}")
    try:
        browse("zone_without_power", cluster.endpoint, zone=zone)
    finally:
        cluster.cais("heal")
    cluster.wait_serving(6)


@pytest.mark.slow
def test_a_fault_is_injected_drawn_and_healed(browse, cluster):
    browse("inject_and_heal", cluster.endpoint)
    assert cluster.status()["faults"] == []


@pytest.mark.slow
def test_the_buttons_work_without_any_manager(browse, cluster):
    browse("lose_all_managers", cluster.endpoint)
    assert cluster.leader()


@pytest.mark.slow
def test_cost_is_drawn_and_downloaded(browse, cluster):
    harness.wait_until("usage is on record", lambda: any(
        row["zone"] == "us-east-1b" for row in cluster.post('{"groupBy": ["zone"]}', "Cais.GetCost")[1]["rows"]))
    sheet = cluster.run_cais("cost", "--dir", cluster.directory, "--by", "zone", "--csv").stdout
    browse("download_cost", cluster.endpoint, columns=sheet.splitlines()[0])


def test_the_console_of_a_real_manager_requires_a_key_and_https(browse, tmp_path):
    with contextlib.closing(Managers(tmp_path)) as managers:
        managers.signing = []
        managers.bootstrap("m1", "a", "--backup-schedule", "1s", "--backup-keep", 2)
        managers.leader()
        managers.worker("w1", "--token-file", tmp_path / "m1" / "worker.token")
        keys = [dict(zip(("id", "secret"), re.findall(r"=(\S+)", managers.run_cais("m1", "keys", "create", *words))))
                for words in (["bob"], ["board", "--read-only"])]
        harness.wait_until("there is a backup", lambda: harness.exposed(managers.api("m1")).get("cais_backup_last_success_timestamp_seconds"))
        browse("plain_http", f"http://manager.test:{managers.port}")
        browse("sign_in", f"https://manager.test:{managers.port}", key=keys[0], readOnly=keys[1])
