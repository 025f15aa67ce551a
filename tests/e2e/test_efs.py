"""EFS file systems are directories in the workers' pool. Access points, mount targets and policies apply to tasks."""
import io
import json
import os
import subprocess
import tarfile
import uuid

import botocore.exceptions
import pytest
import test_file_systems

import container_images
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
    assert "do not admit those of the worker" in site.run("true", {"fileSystemId": fs})
    ec2.authorize_security_group_ingress(GroupId=nfs, IpProtocol="tcp", FromPort=2049, ToPort=2049, CidrIp="127.0.0.0/8")
    assert site.run("true", {"fileSystemId": fs}) == 0
    ec2.revoke_security_group_egress(GroupId=app, IpPermissions=[{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}])
    assert "do not let it reach" in attempt(a)
    assert target in refusal(ec2.delete_security_group, GroupId=nfs)
    assert target in refusal(ec2.delete_subnet, SubnetId=a)


def test_a_file_system_policy_controls_mount_write_and_root_access(site, efs, fs):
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


@pytest.fixture(scope="module")
def squashing(site):
    """A file system without root access, its directory, and a container whose `su` makes user 1000 root."""
    efs = site.lab.client(service="efs")
    fs = efs.create_file_system()["FileSystemId"]
    efs.create_mount_target(FileSystemId=fs, SubnetId="subnet-us-east-1a")
    assert site.run("""cd /v; mkdir -m 777 open; for f in root group team other; do echo $f >$f; done
                       busybox chown 5:5 other; busybox chgrp 50 team; busybox chmod 600 root other; busybox chmod 640 group team""",
                    {"fileSystemId": fs}) == 0
    efs.put_file_system_policy(FileSystemId=fs, Policy=json.dumps({"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": ["elasticfilesystem:ClientMount", "elasticfilesystem:ClientWrite"]}]}))
    layer = io.BytesIO(container_images.layer({
        "etc/passwd": "root::0:0::/:/bin/sh\nwww:x:1000:1000::/:/bin/sh\n", "etc/group": "root:x:0:www\nteam:x:50:www\n"}))
    with tarfile.open(fileobj=layer, mode="a") as tar, open(container_images.BUSYBOX, "rb") as program:
        entry = tar.gettarinfo(arcname="bin/su", fileobj=program)
        entry.mode = 0o4755
        tar.addfile(entry, program)
    image = container_images.make_image(site.top / "su", layers=[layer.getvalue()])
    return {"fileSystemId": fs}, site.top / "pool" / fs, {"image": image, "user": "www"}


# Fails if the process can read what belongs to root, its group or another user.
IS_NOT_ROOT = "for f in root group other; do cat /v/$f && exit 9; done; touch /v/new && exit 8; true"
NO_USER_NAMESPACE = {"systemControls": [{"namespace": "kernel.msgmax", "value": "8192"}]}


def owner(path):
    return path.stat().st_uid, path.stat().st_gid


def test_a_program_that_becomes_root_is_squashed(site, squashing):
    volume, directory, container = squashing
    script = f"{IS_NOT_ROOT}; cat /v/team; touch /v/open/own; /bin/su -c 'test $(id -u) = 0 && touch /v/open/su || exit 7; {IS_NOT_ROOT}'"
    assert site.run(script, volume, **container) == 0
    assert (owner(directory / "open/own"), owner(directory / "open/su")) == ((1000, 1000), (65534, 65534))


def test_the_root_group_is_squashed(site, squashing):
    volume, _, container = squashing
    assert site.run(IS_NOT_ROOT, volume, **container | {"user": "1000:0"}) == 0


def test_without_a_user_namespace_the_root_group_is_refused_and_the_advice_works(site, squashing):
    volume, directory, container = squashing
    (directory / "open/earlier").touch()
    os.chown(directory / "open/earlier", 1000, 0)
    script = f"{IS_NOT_ROOT}; echo more >>/v/open/earlier"
    assert '"user": "1000:65534"' in site.run(script, volume, **container | {"user": "1000:0"}, **NO_USER_NAMESPACE)
    assert site.run(script, volume, **container | {"user": "1000:65534"}, **NO_USER_NAMESPACE) == 0


def test_without_a_user_namespace_no_program_becomes_root(site, squashing):
    volume, _, container = squashing
    assert site.run(f"{IS_NOT_ROOT}; cat /v/team; ! /bin/su -c true", volume, **container, **NO_USER_NAMESPACE) == 0


@pytest.mark.parametrize("more, output", [({}, "team\n0\n"), (NO_USER_NAMESPACE, "team\n")])
def test_exec_is_squashed_too(site, squashing, more, output):
    volume, _, container = squashing
    arn = site.start("exec sleep 600", volume, **container, **more)
    harness.wait_until("it runs", lambda: site.ecs.describe_tasks(tasks=[arn])["tasks"][0]["lastStatus"] == "RUNNING")
    done = site.lab.run_cais("exec", "--dir", site.lab.directory, arn.split("/")[-1], "--", "sh", "-c", "cat /v/team; /bin/su -c 'id -u; cat /v/root'")
    site.ecs.stop_task(task=arn)
    assert done.stdout == output and done.returncode == 1, done.stderr


def test_a_root_container_gains_nothing_through_the_mount_of_another(site, squashing):
    volume, _, container = squashing

    def attempt(**more):
        user = {"name": "user", "memory": 64, "command": ["sleep", "600"], "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}
        script = "until cd /proc/$(busybox pidof sleep)/root/v; do busybox usleep 10000; done; test -e root; ! cat root"
        root = {"name": "root", "image": site.image, "memory": 64, "command": ["sh", "-ec", script],
                "linuxParameters": {"capabilities": {"add": ["SYS_PTRACE", "DAC_READ_SEARCH"]}}}
        site.ecs.register_task_definition(family="pair", networkMode="none", pidMode="task", containerDefinitions=[root, user | container | more],
                                          volumes=[{"name": "v", "efsVolumeConfiguration": volume}])
        return site.end(site.ecs.run_task(taskDefinition="pair")["tasks"][0]["taskArn"])

    assert attempt() == 0
    assert "remove pidMode" in attempt(**NO_USER_NAMESPACE)
