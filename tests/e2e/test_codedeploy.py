"""CodeDeploy's deployments of an ECS service, by the unmodified aws CLI and under steady requests."""
import json
import os
import subprocess

import pytest

import harness
from balanced import PROGRAM
from harness import wait_until
from test_blue_green import call
from test_shifted_traffic import PORT, Shop
from traffic import Traffic

# Written as users write it, with a comment, a placeholder and mixed quoting.
APP_SPEC = """# Deploys the shop.
version: 0.0
Resources:
  - TargetService:
      Type: AWS::ECS::Service
      Properties:
        TaskDefinition: <TASK_DEFINITION>
        LoadBalancerInfo:
          ContainerName: "main"
          ContainerPort: %d
""" % PORT
ROLE = "arn:aws:iam::000000000000:role/codedeploy"


class Site(Shop):
    """The shop's service, recreated for CodeDeploy, with an application and a deployment group."""

    def __init__(self, lab):
        super().__init__(lab)
        ecs, self.code = lab.client(), lab.client(service="codedeploy")
        ecs.delete_service(service="web", force=True)
        wait_until("the first service is gone", lambda: lab.service()["status"] == "INACTIVE")
        ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=3, deploymentController={"type": "CODE_DEPLOY"},
                           loadBalancers=[{"targetGroupArn": self.groups[0], "containerName": "main", "containerPort": PORT}])
        wait_until("its tasks answer", lambda: self.versions() == {"1": 100})
        lab.aws("create-application", "--application-name", "shop", "--compute-platform", "ECS", service="deploy")
        lab.aws("create-deployment-group", "--cli-input-json", json.dumps({
            "applicationName": "shop", "deploymentGroupName": "web", "serviceRoleArn": ROLE,
            "deploymentStyle": {"deploymentType": "BLUE_GREEN", "deploymentOption": "WITH_TRAFFIC_CONTROL"},
            "blueGreenDeploymentConfiguration": {
                "terminateBlueInstancesOnDeploymentSuccess": {"action": "TERMINATE", "terminationWaitTimeInMinutes": 0},
                "deploymentReadyOption": {"actionOnTimeout": "CONTINUE_DEPLOYMENT"}},
            "autoRollbackConfiguration": {"enabled": True, "events": ["DEPLOYMENT_FAILURE"]},
            "ecsServices": [{"clusterName": "default", "serviceName": "web"}],
            "loadBalancerInfo": {"targetGroupPairInfoList": [{
                "targetGroups": [{"name": "web"}, {"name": "web-other"}],
                "prodTrafficRoute": {"listenerArns": [self.listener]}}]}}), service="deploy")

    def definition(self, version, **changed):
        """Return the task definition whose tasks respond with this version."""
        known = call(self.lab, "DescribeTaskDefinition", taskDefinition="web:1")["taskDefinition"]["containerDefinitions"][0]
        return {"family": "web", "containerDefinitions": [{**known, "environment": [{"name": "VERSION", "value": version}], **changed}]}

    def begin(self, version, config=None, **changed):
        """Only call CreateDeployment, and return the deployment's id."""
        arn = self.lab.client().register_task_definition(**self.definition(version, **changed))["taskDefinition"]["taskDefinitionArn"]
        return self.code.create_deployment(
            applicationName="shop", deploymentGroupName="web", **({"deploymentConfigName": config} if config else {}),
            revision={"revisionType": "AppSpecContent", "appSpecContent": {
                "content": APP_SPEC.replace("<TASK_DEFINITION>", arn).replace("\n", "\r\n")}})["deploymentId"]

    def deployment(self, id):
        return self.code.get_deployment(deploymentId=id)["deploymentInfo"]

    def wait(self, id, status):
        return wait_until(f"{id} is {status}", lambda: (now := self.deployment(id))["status"] == status and now)

    def sets(self):
        """The service's task sets: status, scale, and the version's number."""
        return [(one["status"], one["scale"]["value"], one["taskDefinition"].rpartition(":")[2])
                for one in self.lab.service()["taskSets"]]


@pytest.fixture(scope="module")
def site(lab):
    return Site(lab)


def ecs_deploy(lab, folder, *words):
    """`aws ecs deploy` calls CodeDeploy at AWS_ENDPOINT_URL. Versions before 2.13 use only the endpoints in their data files."""
    rules = folder / "codedeploy" / "2014-10-06"
    rules.mkdir(parents=True)
    (rules / "endpoint-rule-set-1.json").write_text(json.dumps({
        "version": "1.0", "parameters": {"Region": {"builtIn": "AWS::Region", "required": False, "documentation": "", "type": "String"}},
        "rules": [{"conditions": [], "type": "endpoint", "endpoint": {"url": lab.endpoint, "properties": {}, "headers": {}}}]}))
    done = subprocess.run(
        [harness.AWS, "--endpoint-url", lab.endpoint, "ecs", "deploy", *map(str, words)], stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=3 * harness.HANG_S,
        env={"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab", "AWS_DEFAULT_REGION": harness.REGION,
             "AWS_ENDPOINT_URL": lab.endpoint, "AWS_DATA_PATH": str(folder), "AWS_CONFIG_FILE": "/dev/null",
             "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_EC2_METADATA_DISABLED": "true"})
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_ecs_deploy_replaces_all_tasks_at_once(lab, site, tmp_path):
    (tmp_path / "task.json").write_text(json.dumps(site.definition("2")))
    (tmp_path / "appspec.yaml").write_text(APP_SPEC)
    with Traffic(site.address) as requests:
        requests.wait_for(100)
        said = ecs_deploy(lab, tmp_path / "data", "--service", "web", "--task-definition", tmp_path / "task.json",
                          "--codedeploy-appspec", tmp_path / "appspec.yaml", "--codedeploy-application", "shop",
                          "--codedeploy-deployment-group", "web")
        requests.wait_for(100)
    assert "Successfully deployed" in said, said
    assert requests.failures == [], f"{len(requests.failures)} of {requests.answered} failed: {requests.failures}"
    assert site.versions() == {"2": 100} and site.weights() == [0, 100]
    assert site.sets()[0][:2] == ("PRIMARY", 100)
    service = lab.service()
    assert service["loadBalancers"] == [{"targetGroupArn": site.groups[1], "containerName": "main", "containerPort": PORT}]
    assert service["deployments"] == [] and service["taskDefinition"].endswith("web:2")


@pytest.mark.slow
def test_a_canary_is_stopped_and_rolled_back(lab, site):
    with Traffic(site.address) as requests:
        requests.wait_for(100)
        id = site.begin("3", "CodeDeployDefault.ECSCanary10Percent5Minutes")
        wait_until("the canary has its share", lambda: site.weights() == [100, 900])
        wait_until("it answers", lambda: "3" in site.versions())
        assert [one[0] for one in site.sets()] == ["PRIMARY", "ACTIVE"]
        target = lab.aws("get-deployment-target", "--deployment-id", id, "--target-id", "default:web", service="deploy")
        shares = {one["taskSetLabel"]: one["trafficWeight"] for one in target["deploymentTarget"]["ecsTarget"]["taskSetsInfo"]}
        assert shares == {"Blue": 90, "Green": 10}
        with pytest.raises(site.code.exceptions.DeploymentLimitExceededException, match=id):
            site.begin("4")
        site.code.stop_deployment(deploymentId=id, autoRollbackEnabled=True)
        site.only("2")
        assert site.weights() == [0, 100]
        stopped = site.wait(id, "Stopped")
        rollback = wait_until("it is taken back", lambda: site.deployment(id).get("rollbackInfo"))["rollbackDeploymentId"]
        taken = site.wait(rollback, "Succeeded")
        requests.wait_for(100)
    assert requests.failures == [], f"{len(requests.failures)} of {requests.answered} failed: {requests.failures}"
    assert stopped["errorInformation"]["code"] == "MANUAL_STOP"
    assert taken["creator"] == "codeDeployRollback" and taken["rollbackInfo"]["rollbackTriggeringDeploymentId"] == id
    assert site.code.list_deployments(applicationName="shop", deploymentGroupName="web")["deployments"][:2] == [rollback, id]


@pytest.mark.slow
def test_without_a_rollback_both_versions_stay(lab, site):
    id = site.begin("5", "CodeDeployDefault.ECSLinear10PercentEvery3Minutes")
    wait_until("the first step", lambda: site.weights() == [100, 900])
    site.code.stop_deployment(deploymentId=id)
    assert site.deployment(id)["status"] == "Stopped" and "rollbackInfo" not in site.deployment(id)
    lab.client().update_service(service="web", desiredCount=2)
    wait_until("both have two tasks", lambda: [one["runningCount"] for one in lab.service()["taskSets"]] == [2, 2])
    assert site.weights() == [100, 900] and set(site.versions(300, after="5")) == {"2", "5"}
    next = site.begin("6")
    site.wait(next, "Succeeded")
    site.only("6")


@pytest.mark.slow
def test_a_deployment_whose_tasks_fail_to_start_is_rolled_back(site):
    id = site.begin("7", command=["/bin/false"])
    failed = site.wait(id, "Failed")
    assert "tasks failed to start" in failed["errorInformation"]["message"]
    wait_until("it is taken back", lambda: site.deployment(id).get("rollbackInfo"))
    site.only("6")
