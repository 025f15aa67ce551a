"""`cais lab up --moto`: the services that Cais lacks, and certificates whose DNS is elsewhere."""
import io
import json
import os
import pathlib
import zipfile

import boto3
import botocore.config
import botocore.exceptions
import pytest

import harness
from harness import wait_until

MOTO = pathlib.Path(os.environ.get("E2E_MOTO", harness.ROOT / "build" / "moto")).resolve()
MOTO_COMMAND = f"{MOTO}/bin/python {MOTO}/bin/moto_server"  # Its first line names a directory that has moved.
EMPTY = ("--managers", "1", "--workers", "0")

needs_moto = pytest.mark.skipif(not (MOTO / "bin/moto_server").exists(), reason="no moto: deploy/from-conda-forge build/moto moto_server moto docker-py")


def install(folder, command, monkeypatch):
    (folder / "moto_server").write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    (folder / "moto_server").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:{os.environ['PATH']}")


def refusal(call, **request):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**request)
    return str(caught.value)


def test_a_lab_reports_a_broken_moto_and_issues_certificates(fresh_lab, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("PATH", str(tmp_path))
        assert "moto_server is not in PATH" in fresh_lab.up("--moto", *EMPTY, check=False).stderr
    install(tmp_path, "false", monkeypatch)
    fresh_lab.up("--moto", *EMPTY)
    if os.geteuid() == 0:
        gate = harness.environment_of(fresh_lab.managers()["m1"]["pid"])[0]["CAIS_LAB_MOTO"]
        with pytest.raises(ConnectionResetError), harness.connect_as(65534, ("127.0.0.1", int(gate.rpartition(":")[2]))) as stranger:
            stranger.recv(1)
        assert "lab.moto_started" not in (fresh_lab.directory / "lab.log").read_text()
    assert "see moto.log" in refusal(fresh_lab.client(service="dynamodb").list_tables)
    assert fresh_lab.client(service="cloudwatch").describe_alarms()["MetricAlarms"] == []
    assert "Cais does not serve rds:" in refusal(fresh_lab.client(service="rds").describe_global_clusters)

    acm = fresh_lab.client(service="acm")
    fresh_lab.client(service="route53").create_hosted_zone(Name="here.test", CallerReference="here")
    here, elsewhere = (acm.request_certificate(DomainName=name, ValidationMethod="DNS", KeyAlgorithm="EC_prime256v1")["CertificateArn"]
                       for name in ("www.here.test", "www.elsewhere.test"))
    wait_until("the later one is issued", lambda: acm.describe_certificate(CertificateArn=elsewhere)["Certificate"]["Status"] == "ISSUED")
    assert acm.describe_certificate(CertificateArn=here)["Certificate"]["Status"] == "PENDING_VALIDATION"


@pytest.mark.slow
@needs_moto
def test_forwarded_resources_are_in_every_report(fresh_lab, tmp_path, monkeypatch):
    install(tmp_path, MOTO_COMMAND, monkeypatch)
    fresh_lab.up("--moto", "--account", "111122223333", *EMPTY)
    tables, functions, budgets, s3, iam = (fresh_lab.client(service=name) for name in ("dynamodb", "lambda", "budgets", "s3", "iam"))
    table = tables.create_table(TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    assert table["TableDescription"]["TableArn"] == "arn:aws:dynamodb:us-east-1:111122223333:table/orders"
    assert "ResourceNotFound" in refusal(tables.delete_item, TableName="absent", Key={"id": {"S": "1"}})

    trust = {"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "111122223333"}}]}
    role = iam.create_role(RoleName="job", Path="/jobs/", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as content:
        content.writestr("large", os.urandom(3 << 20))
    functions.create_function(FunctionName="resize", Role=role, Runtime="python3.9", Handler="a.b", Code={"ZipFile": archive.getvalue()})
    queue = "arn:aws:sqs:us-east-1:111122223333:pictures"
    assert functions.create_event_source_mapping(FunctionName="resize", EventSourceArn=queue)["EventSourceArn"] == queue

    budgets.create_budget(AccountId="111122223333", Budget={"BudgetName": "monthly", "TimeUnit": "MONTHLY", "BudgetType": "COST",
                                                            "BudgetLimit": {"Amount": "9", "Unit": "USD"}})
    assert "which cannot serve it" in refusal(budgets.describe_budget_performance_history, AccountId="111122223333", BudgetName="monthly")
    assert "which cannot serve it" in refusal(fresh_lab.client(service="cloudfront").list_streaming_distributions)
    caches = fresh_lab.client(service="elasticache")
    group = caches.create_replication_group(ReplicationGroupId="sessions", ReplicationGroupDescription="d", CacheNodeType="cache.t3.micro",
                                            NumCacheClusters=2)["ReplicationGroup"]
    (member,) = caches.describe_cache_clusters(CacheClusterId=group["MemberClusters"][0], ShowCacheNodeInfo=True)["CacheClusters"]
    assert member["EngineVersion"] and member["CacheNodes"][0]["Endpoint"]["Address"].endswith(".invalid")
    assert group["NodeGroups"][0]["PrimaryEndpoint"]["Address"].endswith(".invalid")
    assert "NoSuchWebsiteConfiguration" in refusal(s3.get_bucket_website, Bucket="pages")
    s3.put_bucket_website(Bucket="pages", WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
    assert s3.get_bucket_website(Bucket="pages")["IndexDocument"] == {"Suffix": "index.html"}

    iam.create_user(UserName="ann")
    key = iam.create_access_key(UserName="ann")["AccessKey"]

    def signed_with(secret):
        return boto3.client("dynamodb", "us-east-1", endpoint_url=fresh_lab.endpoint, aws_access_key_id=key["AccessKeyId"],
                            aws_secret_access_key=secret, config=botocore.config.Config(retries={"max_attempts": 0}))
    assert signed_with(key["SecretAccessKey"]).list_tables()["TableNames"] == ["orders"]
    assert "InvalidSignature" in refusal(signed_with("wrong").list_tables)

    fresh_lab.cais("down")
    fresh_lab.up()
    assert tables.list_tables()["TableNames"] == []
    (tmp_path / "test.lab").write_text("expect leader\n")
    reports = {flag: tmp_path / flag for flag in ("report", "junit", "markdown", "json-file")}
    done = fresh_lab.cais("run", tmp_path / "test.lab", *(f"--{flag}={path}" for flag, path in reports.items()))
    for text in (done.stdout, *(path.read_text() for path in reports.values())):
        assert "not emulated, so not tested" in text and "dynamodb Table orders" in text
    listed = json.loads(reports["json-file"].read_text())["scenarios"][0]["notEmulated"]
    assert [(entry["service"], entry["name"]) for entry in listed if entry["resource"] != "event-source-mappings"] == [
        ("dynamodb", "orders"), ("lambda", "resize"), ("budgets", "monthly"), ("elasticache", "sessions"), ("s3", "pages")]


@pytest.mark.slow
@needs_moto
def test_the_parts_of_a_distribution_are_stored_and_listed(fresh_lab, tmp_path, monkeypatch):
    install(tmp_path, MOTO_COMMAND, monkeypatch)
    fresh_lab.up("--moto", *EMPTY)
    front = fresh_lab.client(service="cloudfront")
    config = {"Comment": "a & b", "Runtime": "cloudfront-js-1.0"}
    created = front.create_function(Name="router", FunctionConfig=config, FunctionCode=b"one")
    assert created["FunctionSummary"]["FunctionMetadata"]["FunctionARN"] == "arn:aws:cloudfront::000000000000:function/router"
    front.update_function(Name="router", IfMatch=created["ETag"], FunctionConfig=config, FunctionCode=b"two")
    updated = front.describe_function(Name="router")
    front.publish_function(Name="router", IfMatch=updated["ETag"])
    assert updated["FunctionSummary"]["FunctionConfig"] == config
    assert front.get_function(Name="router")["FunctionCode"].read() == b"two"
    front.delete_function(Name="router", IfMatch=updated["ETag"])
    assert "NoSuchFunctionExists" in refusal(front.describe_function, Name="router")

    config = {"Name": "pages", "MinTTL": 7}
    own = front.create_cache_policy(CachePolicyConfig=config)["CachePolicy"]["Id"]
    ids = {item["CachePolicy"]["CachePolicyConfig"]["Name"]: item["CachePolicy"]["Id"] for item in front.list_cache_policies()["CachePolicyList"]["Items"]}
    assert ids["pages"] == own and front.get_cache_policy_config(Id=own)["CachePolicyConfig"] == config
    assert front.get_cache_policy(Id=ids["Managed-CachingDisabled"])["CachePolicy"]["CachePolicyConfig"]["Name"] == "Managed-CachingDisabled"
    assert "NoSuchOriginRequestPolicy" in refusal(front.get_origin_request_policy, Id=own)
    front.create_cloud_front_origin_access_identity(CloudFrontOriginAccessIdentityConfig={"CallerReference": "r", "Comment": ""})
    behavior = {"TargetOriginId": "web", "ViewerProtocolPolicy": "allow-all", "CachePolicyId": own}
    assert front.create_distribution(DistributionConfig={
        "CallerReference": "r", "Comment": "", "Enabled": True, "DefaultCacheBehavior": behavior,
        "Origins": {"Quantity": 1, "Items": [{"Id": "web", "DomainName": "web.test"}]},
        "CacheBehaviors": {"Quantity": 2, "Items": [{**behavior, "PathPattern": path} for path in ("/a", "/b")]}})["Distribution"]["Id"]

    (tmp_path / "test.lab").write_text("expect leader\n")
    report = fresh_lab.cais("run", tmp_path / "test.lab").stdout
    for resource in ("function router", "cache-policy pages", "origin-access-identity", "distribution"):
        assert f"cloudfront {resource}" in report
