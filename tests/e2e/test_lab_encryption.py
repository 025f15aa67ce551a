"""Data that a lab reports as encrypted is not in its directory as plaintext. test_rds.py covers databases."""
import base64
import pathlib

import pytest
import raw_bytes
import test_file_systems
from harness import wait_until

pytestmark = [test_file_systems.containers, pytest.mark.skipif(not raw_bytes.can_encrypt(), reason="no fscrypt or loop devices")]

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--spare-workers", "1", "--runtime", "runc")


def mounts(lab):
    return [line for line in pathlib.Path("/proc/mounts").read_text().splitlines() if f"{lab.directory}/" in line]


def launch_encrypted(lab):
    lab.client(service="ec2").create_launch_template(LaunchTemplateName="safe", LaunchTemplateData={
        "UserData": base64.b64encode(b"echo ECS_CLUSTER=safe >> /etc/ecs/ecs.config").decode(),
        "BlockDeviceMappings": [{"DeviceName": "/dev/xvda", "Ebs": {"Encrypted": True}}]})
    lab.client().create_cluster(clusterName="safe")
    lab.client(service="autoscaling").create_auto_scaling_group(
        AutoScalingGroupName="safe", MinSize=1, MaxSize=1, AvailabilityZones=["us-east-1a"], LaunchTemplate={"LaunchTemplateName": "safe"})


def test_files_are_unreadable_without_the_key_and_return_with_it(fresh_lab, tmp_path):
    lab = fresh_lab
    lab.up(*LAB)
    assert not mounts(lab)
    site, efs = test_file_systems.Site(lab, tmp_path), lab.client(service="efs")
    launch_encrypted(lab)
    ids = {name: efs.create_file_system(Encrypted=name == "hidden")["FileSystemId"] for name in ("plain", "hidden")}
    for name, fs in ids.items():
        target = efs.create_mount_target(FileSystemId=fs, SubnetId="subnet-us-east-1a")["MountTargetId"]
        assert site.run(f"echo {name}-$((6*7)) >/v/{name}-$((6*7))", {"fileSystemId": fs}) == 0
    site.ecs.register_task_definition(
        family="local", networkMode="none", volumes=[{"name": "v", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{"name": "job", "image": site.image, "memory": 64, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}],
                               "command": ["sh", "-ec", "echo hidden-$((6*7)) >/file; busybox sync /file; cat /file >/v/file"]}])
    wait_until("the instance has joined", lambda: site.ecs.list_container_instances(cluster="safe")["containerInstanceArns"])
    wait_until("it takes a task", lambda: site.ecs.run_task(cluster="safe", taskDefinition="local")["tasks"])
    local = lab.directory / "s1/volumes/v/file"
    wait_until("the task has written", lambda: local.exists() and local.read_text())
    lab.cais("down")
    assert not mounts(lab)
    assert raw_bytes.files_with("plain-42", lab.directory) and not raw_bytes.files_with("hidden-42", lab.directory)
    assert raw_bytes.contains(lab.directory / "s1.img", "lost+found")

    lab.up(*LAB)
    assert local.read_text() == "hidden-42\n"
    key, check = lab.directory / "storage.key", ("busybox grep -q 42 /v/hidden-42", {"fileSystemId": ids["hidden"]})
    right = key.read_bytes()
    key.write_bytes(right[::-1])
    assert "cannot be decrypted" in site.run(*check)
    key.write_bytes(right)
    assert site.run(*check) == 0
    efs.delete_mount_target(MountTargetId=target)
    efs.delete_file_system(FileSystemId=ids["hidden"])
    wait_until("it is erased", lambda: not list((lab.directory / "file-systems/pool--encrypted").iterdir()))
    lab.cais("down", "--force")
    assert not mounts(lab)


def test_a_lab_that_cannot_encrypt_refuses(fresh_lab):
    lab = fresh_lab
    lab.up(*LAB)
    lab.cais("down")
    (lab.directory / "storage.key").unlink()
    (lab.directory / "storage.key").symlink_to("absent")
    lab.up(*LAB)
    launch_encrypted(lab)
    efs, rds, scaling = (lab.client(service=name) for name in ("efs", "rds", "autoscaling"))
    wait_until("the launch fails", lambda: "Ebs.Encrypted: " in str(scaling.describe_scaling_activities(AutoScalingGroupName="safe")))
    with pytest.raises(efs.exceptions.ClientError, match="Encrypted needs"):
        efs.create_file_system(Encrypted=True)
    with pytest.raises(rds.exceptions.ClientError, match="StorageEncrypted: "):
        rds.create_db_instance(DBInstanceIdentifier="db", DBInstanceClass="db.t3.micro", Engine="postgres", MasterUsername="app",
                               MasterUserPassword="long password", StorageEncrypted=True)
