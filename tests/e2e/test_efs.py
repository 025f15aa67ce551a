"""EFS file systems are directories in the workers' pool. Access points, mount targets and policies apply to tasks."""
import json
import subprocess
import uuid

import botocore.exceptions
import pytest
import test_file_systems

import harness

pytestmark = test_file_systems.containers


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    top = tmp_path_factory.mktemp("efs")
    (top / "pool").mkdir()
    mount = subprocess.run(["findmnt", "-no", "TARGET", "-T", top], check=True, stdout=subprocess.PIPE, text=True).stdout.split()[0]
    lab = harness.Lab(top / "lab")
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("CAIS_FILE_SYSTEM_POOL", f"{top}/pool,mount={mount},encrypted")
            patch.setenv("CAIS_LAB_FILE_SYSTEMS", "off")
            lab.up("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
        yield test_file_systems.Site(lab, top)
    finally:
        lab.cais("down", "--purge", check=False)


@pytest.fixture
def efs(site):
    return site.lab.client(service="efs")


@pytest.fixture
def fs(efs):
    return efs.create_file_system()["FileSystemId"]


def refusal(call, **request):
    with pytest.raises(botocore.exceptions.ClientError) as raised:
        call(**request)
    return str(raised.value)


def run(site, script, volume, role=None, **network):
    arn = site.ecs.register_task_definition(
        family="job", networkMode="awsvpc" if network else "none", **({"taskRoleArn": role} if role else {}),
        volumes=[{"name": "v", "efsVolumeConfiguration": volume}], containerDefinitions=[{
            "name": "job", "image": site.image, "memory": 64, "command": ["sh", "-ec", script],
            "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}])["taskDefinition"]["taskDefinitionArn"]
    more = {"networkConfiguration": {"awsvpcConfiguration": network}} if network else {}
    return site.end(site.ecs.run_task(taskDefinition=arn, **more)["tasks"][0]["taskArn"])


def test_records_are_listed_tagged_and_not_created_twice(efs, fs):
    token = str(uuid.uuid4())
    made = efs.create_file_system(CreationToken=token, Tags=[{"Key": "Name", "Value": "one"}])
    assert made["Name"] == "one"
    assert "FileSystemAlreadyExists" in refusal(efs.create_file_system, CreationToken=token)
    assert [each["FileSystemId"] for each in efs.describe_file_systems(CreationToken=token)["FileSystems"]] == [made["FileSystemId"]]
    pages = efs.get_paginator("describe_file_systems").paginate(PaginationConfig={"PageSize": 1})
    assert [page["FileSystems"][0]["FileSystemId"] for page in pages][-2:] == [fs, made["FileSystemId"]]
    assert "encrypted-at-rest" in refusal(efs.create_file_system, Encrypted=True)
    assert "does not back up" in refusal(efs.put_backup_policy, FileSystemId=fs, BackupPolicy={"Status": "ENABLED"})

    points = [efs.create_access_point(FileSystemId=fs, ClientToken=each)["AccessPointId"] for each in "aab"]
    assert "AlreadyExists" in refusal(efs.create_access_point, FileSystemId=fs, ClientToken="a", PosixUser={"Uid": 0, "Gid": 0})
    first = efs.describe_access_points(FileSystemId=fs, MaxResults=1)
    rest = efs.describe_access_points(FileSystemId=fs, NextToken=first["NextToken"])
    assert [each["AccessPointId"] for each in first["AccessPoints"] + rest["AccessPoints"]] == points[1:]
    for name in (fs, points[0]):
        efs.tag_resource(ResourceId=name, Tags=[{"Key": key, "Value": "1"} for key in "abc"])
        efs.untag_resource(ResourceId=name, TagKeys=["a", "c"])
        assert efs.list_tags_for_resource(ResourceId=name)["Tags"] == [{"Key": "b", "Value": "1"}]
    assert len(efs.describe_tags(FileSystemId=fs)["Tags"]) == 1


def test_an_access_point_sets_root_owner_and_user(site, efs, fs):
    point = efs.create_access_point(FileSystemId=fs, PosixUser={"Uid": 1234, "Gid": 2345}, RootDirectory={
        "Path": "/apps/one", "CreationInfo": {"OwnerUid": 1234, "OwnerGid": 77, "Permissions": "750"}})["AccessPointId"]
    volume = {"fileSystemId": fs, "transitEncryption": "ENABLED", "authorizationConfig": {"accessPointId": point}}
    assert "no mount target" in site.run("true", volume)
    target = efs.create_mount_target(FileSystemId=fs, SubnetId="subnet-us-east-1a")
    assert site.run("echo one >/v/file", volume) == 0
    assert site.run("test -s /v/one/file", {"fileSystemId": fs, "rootDirectory": "/apps"}, zone="b") == 0
    root, file = ((site.top / "pool" / fs / "apps/one" / name).stat() for name in (".", "file"))
    assert (root.st_uid, root.st_gid, root.st_mode & 0o7777, file.st_uid, file.st_gid) == (1234, 77, 0o750, 1234, 2345)
    assert "does not exist" in site.run("true", {"fileSystemId": fs, "rootDirectory": "/missing"})

    only = {"elasticfilesystem:AccessPointArn": efs.describe_access_points(AccessPointId=point)["AccessPoints"][0]["AccessPointArn"]}
    efs.put_file_system_policy(FileSystemId=fs, Policy=json.dumps({"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "elasticfilesystem:Client*", "Condition": {"StringEquals": only}}]}))
    assert site.run("echo two >>/v/file", volume, user="5:5") == 0
    assert "ClientMount" in site.run("true", {"fileSystemId": fs})

    efs.delete_access_point(AccessPointId=point)
    assert "no access point" in site.run("true", volume)
    assert "FileSystemInUse" in refusal(efs.delete_file_system, FileSystemId=fs)
    efs.delete_mount_target(MountTargetId=target["MountTargetId"])
    (site.top / "pool/other").mkdir()
    (site.top / "pool/other/file").touch()
    (site.top / "pool" / fs / "link").symlink_to("../other")
    efs.delete_file_system(FileSystemId=fs)
    assert "the file system does not exist" in site.run("true", {"fileSystemId": fs})
    harness.wait_until("it is no longer listed", lambda: fs not in str(efs.describe_file_systems()))
    assert not (site.top / "pool" / fs).exists() and (site.top / "pool/other/file").exists()


def test_a_task_needs_a_mount_target_in_its_zone_that_admits_it(site, efs, fs):
    ec2 = site.lab.client(service="ec2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    a, b = (ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.0.{n}.0/24", AvailabilityZone=f"us-east-1{zone}")["Subnet"]["SubnetId"]
            for n, zone in enumerate("ab"))
    app, nfs = (ec2.create_security_group(VpcId=vpc, GroupName=name, Description=name)["GroupId"] for name in ("app", "nfs"))
    ec2.authorize_security_group_ingress(GroupId=nfs, IpPermissions=[
        {"IpProtocol": "tcp", "FromPort": 2049, "ToPort": 2049, "UserIdGroupPairs": [{"GroupId": app}]}])

    def attempt(subnet):
        return run(site, "echo >/v/file", {"fileSystemId": fs}, subnets=[subnet], securityGroups=[app])

    target = efs.create_mount_target(FileSystemId=fs, SubnetId=a)["MountTargetId"]
    assert efs.create_mount_target(FileSystemId=fs, SubnetId=a)["MountTargetId"] == target
    assert "MountTargetConflict" in refusal(efs.create_mount_target, FileSystemId=fs, SubnetId=a, SecurityGroups=[nfs])
    assert "no mount target in us-east-1b" in attempt(b)
    assert "do not admit this task" in attempt(a)
    efs.modify_mount_target_security_groups(MountTargetId=target, SecurityGroups=[nfs])
    assert attempt(a) == 0
    ec2.revoke_security_group_egress(GroupId=app, IpPermissions=[{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}])
    assert "do not let it reach" in attempt(a)
    assert target in refusal(ec2.delete_security_group, GroupId=nfs)
    assert target in refusal(ec2.delete_subnet, SubnetId=a)


def test_a_policy_decides_who_mounts_writes_and_is_root(site, efs, fs):
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ecs-tasks.amazonaws.com"}}
    role = site.lab.client(service="iam").create_role(RoleName="writer", AssumeRolePolicyDocument=json.dumps({"Statement": [trust]}))["Role"]["Arn"]
    subnet = efs.create_mount_target(FileSystemId=fs, SubnetId="subnet-us-east-1a")["SubnetId"]
    plain = {"fileSystemId": fs}
    secure = {**plain, "transitEncryption": "ENABLED"}
    as_role = {**secure, "authorizationConfig": {"iam": "ENABLED"}}
    assert run(site, "busybox mkdir -m 777 /v/open; echo 1 >/v/file", plain, subnets=[subnet]) == 0
    efs.put_file_system_policy(FileSystemId=fs, Policy=json.dumps({"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "elasticfilesystem:ClientMount", "Condition": {"Bool": {
            "aws:SecureTransport": "true", "elasticfilesystem:AccessedViaMountTarget": "true"}}},
        {"Effect": "Allow", "Principal": {"AWS": role}, "Action": "elasticfilesystem:ClientWrite"}]}))
    assert "ClientMount" in run(site, "true", plain)
    assert "needs a task role" in run(site, "true", as_role)
    assert run(site, "cat /v/file; busybox touch /v/open/new 2>&1 | busybox grep Read-only", secure, role) == 0
    assert run(site, "echo >/v/open/new; ! busybox touch /v/new", as_role, role) == 0
    assert (site.top / "pool" / fs / "open/new").stat().st_uid == 65534
    for condition, denies in (({"DateLessThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"}}, False),
                              ({"NumericGreaterThan": {"aws:EpochTime": "1600000000"}}, True), ({"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}, True)):
        site.lab.client(service="iam").put_role_policy(RoleName="writer", PolicyName="deny", PolicyDocument=json.dumps({"Statement": [
            {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": condition}]}))
        result = run(site, "true", as_role, role)
        assert "ClientMount" in result if denies else result == 0


def test_a_deny_applies_to_mounts_or_is_refused(site, efs, fs):
    def deny_if(**condition):
        every = {"Principal": "*", "Action": "*"}
        efs.put_file_system_policy(FileSystemId=fs, Policy=json.dumps({"Statement": [
            {"Effect": "Allow", **every}, {"Effect": "Deny", "Condition": condition, **every}]}))

    efs.create_mount_target(FileSystemId=fs, SubnetId="subnet-us-east-1a")
    assert "aws:SourceIp" in refusal(deny_if, IpAddress={"aws:sourceip": "10.0.0.0/8"})
    deny_if(Bool={"aws:PrincipalIsAWSService": "false"})
    assert "ClientMount" in run(site, "true", {"fileSystemId": fs})
