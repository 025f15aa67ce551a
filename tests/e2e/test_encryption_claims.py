"""Whatever the API calls encrypted is on no disk as plain text, and what Cais cannot encrypt is refused."""
import base64
import hashlib
import json
import os
import pathlib
import re
import subprocess
import urllib.error
import urllib.request

import pytest

import harness
import object_store
import raw_bytes
import test_file_systems
import test_rds
from harness import wait_until

pytestmark = [test_file_systems.containers, pytest.mark.skipif(not raw_bytes.can_encrypt(), reason="no fscrypt or loop devices")]

AES, KEY = {"encryptionType": "AES256"}, "arn:aws:kms:us-east-1:000000000000:key/mine"
ECS = "AmazonEC2ContainerServiceV20141113"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    top = tmp_path_factory.mktemp("claims")
    lab = harness.Lab(top / "lab")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{object_store.INSTALLED / 'bin'}:{os.environ['PATH']}")
        try:
            lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
            yield test_file_systems.Site(lab, top)
        finally:
            lab.cais("down", "--force", "--purge", check=False)


def post(site, target, **request):
    """Return the response's text. Debian's botocore is older than some members."""
    headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": target, **harness.SIGNED}
    try:
        return urllib.request.urlopen(urllib.request.Request(site.lab.endpoint, json.dumps(request).encode(), headers)).read().decode()
    except urllib.error.HTTPError as refusal:
        return f"refused: {refusal.read().decode()}"


def write_file(marker):
    """Return a script that does not contain the marker."""
    return f"printf %s%s {marker[:9]} {marker[9:]} >/v/file; busybox sync /v/file"


# ---- Each of these stores the marker, and checks that the API calls it encrypted if it has a field for that.

def secret(site, marker):
    site.lab.client(service="secretsmanager").create_secret(Name="a", SecretString=marker, KmsKeyId="alias/aws/secretsmanager")


def parameter(site, marker):
    site.lab.client(service="ssm").put_parameter(Name="a", Value=marker, Type="SecureString", KeyId="alias/aws/ssm")


def queue(site, marker):
    sqs = site.lab.client(service="sqs")
    for name, attribute, value in (("managed", "SqsManagedSseEnabled", "true"), ("kms", "KmsMasterKeyId", "alias/aws/sqs")):
        url = sqs.create_queue(QueueName=name, Attributes={attribute: value})["QueueUrl"]
        assert sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[attribute])["Attributes"] == {attribute: value}
        sqs.send_message(QueueUrl=url, MessageBody=marker)


def topic(site, marker):
    sns, sqs = site.lab.client(service="sns"), site.lab.client(service="sqs")
    arn = sns.create_topic(Name="a", Attributes={"KmsMasterKeyId": "alias/aws/sns"})["TopicArn"]
    policy = {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}]}
    url = sqs.create_queue(QueueName="subscriber", Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
    sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=arn.replace(":sns:", ":sqs:").removesuffix("a") + "subscriber")
    sns.publish(TopicArn=arn, Message=marker, Subject=marker)
    wait_until("it is delivered", lambda: marker in str(sqs.receive_message(QueueUrl=url)))


def audit_record(site, marker):
    site.ecs.create_cluster(clusterName="tagged", tags=[{"key": "a", "value": marker}])
    assert marker in str(site.lab.client(service="cloudtrail").lookup_events())


def image(site, marker):
    made = site.lab.client(service="ecr").create_repository(repositoryName="compose/a", encryptionConfiguration=AES)
    assert made["repository"]["encryptionConfiguration"] == AES
    assert post(site, "Cais.UploadBlobPart", repositoryName="compose/a", blob=f"sha256:{hashlib.sha256(marker.encode()).hexdigest()}",
                size=len(marker), offset=0, data=base64.b64encode(marker.encode()).decode()) == "{}"


def s3_object(site, marker, default=None, **options):
    s3, bucket = site.lab.client(service="s3"), "only"  # The store would delay a second one.
    if not s3.list_buckets()["Buckets"]:
        s3.create_bucket(Bucket=bucket)
    s3.delete_bucket_encryption(Bucket=bucket)
    if default:
        s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": default}]})
    s3.put_object(Bucket=bucket, Key=marker[:4], Body=marker.encode(), **options)
    assert ("ServerSideEncryption" in s3.head_object(Bucket=bucket, Key=marker[:4])) == bool(default or options)


def file_system(site, marker, Encrypted):
    efs = site.lab.client(service="efs")
    made = efs.create_file_system(Encrypted=Encrypted)
    efs.create_mount_target(FileSystemId=made["FileSystemId"], SubnetId="subnet-us-east-1a")
    assert made["Encrypted"] == Encrypted and site.run(write_file(marker), {"fileSystemId": made["FileSystemId"]}) == 0


def task_volume(site, marker, encrypted):
    """Return the file's block, because the disk image has no name."""
    post(site, f"{ECS}.RegisterTaskDefinition", family="disk", networkMode="none", volumes=[{"name": "v", "configuredAtLaunch": True}], containerDefinitions=[
        {"name": "a", "image": site.image, "memory": 32, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}], "stopTimeout": 1,
         "command": ["sh", "-ec", f"{write_file(marker)}; echo written; exec sleep 1000"]}])
    volumes = [{"name": "v", "managedEBSVolume": {"sizeInGiB": 1, "encrypted": encrypted, "roleArn": "any"}}]
    post(site, f"{ECS}.CreateService", serviceName=f"disk-{encrypted}", taskDefinition="disk", desiredCount=1, volumeConfigurations=volumes)
    wait_until("it has written", lambda: "written" in site.lab.run_cais("logs", "--dir", site.lab.directory, f"disk-{encrypted}").stdout)
    (task,) = site.lab.tasks(site.ecs, f"disk-{encrypted}")
    device, path = next(line.split()[:2] for line in pathlib.Path("/proc/mounts").read_text().splitlines() if f"{task.id}/volumes/v " in line)
    block = subprocess.check_output(["filefrag", "-sv", f"{path}/data/file"], text=True).splitlines()[3].split(":")[2].split(".")[0].strip()
    return subprocess.check_output(["dd", f"if={device}", "bs=4096", f"skip={block}", "count=1", "iflag=direct", "status=none"])


def database(site, marker):
    rds = test_rds.Site(site.lab)
    rds.create("db", Engine="postgres", MasterUserPassword=test_rds.PASSWORD, StorageEncrypted=True)
    assert rds.wait("db")["StorageEncrypted"]
    rds.sql("db", f"create table secret as select '{marker}'")
    assert rds.rds.create_db_snapshot(DBInstanceIdentifier="db", DBSnapshotIdentifier="a")["DBSnapshot"]["Encrypted"]
    rds.wait_saved(DBSnapshotIdentifier="a")


def row(write, is_encrypted=True, marks=(), **options):
    return pytest.param(write, options, is_encrypted, marks=marks, id=f"{write.__name__}{options or ''}")


@pytest.mark.parametrize("write, options, is_encrypted", [
    *map(row, (secret, parameter, queue, topic, audit_record, image)),
    row(s3_object, False, object_store.needed),  # The plain rows show that the search would find a marker.
    row(s3_object, True, object_store.needed, default={"SSEAlgorithm": "AES256"}),
    row(s3_object, True, object_store.needed, default={"SSEAlgorithm": "aws:kms"}),
    row(s3_object, True, object_store.needed, ServerSideEncryption="AES256"),
    row(file_system, False, Encrypted=False),
    row(file_system, True, Encrypted=True),
    row(task_volume, False, encrypted=False),
    row(task_volume, True, encrypted=True),
    row(database, True, [pytest.mark.slow, test_rds.pytestmark]),
])
def test_data_that_is_reported_as_encrypted_is_on_no_disk(site, write, options, is_encrypted):
    marker = os.urandom(12).hex()
    block = write(site, marker, **options) or b""
    assert bool(marker.encode() in block or raw_bytes.files_with(marker, site.lab.directory)) != is_encrypted


EBS = {"name": "v", "managedEBSVolume": {"sizeInGiB": 1, "encrypted": True, "kmsKeyId": KEY, "roleArn": "any"}}


@pytest.mark.parametrize("target, member, request_", [
    ("Logs_20140328.CreateLogGroup", "kmsKeyId", {"logGroupName": "a", "kmsKeyId": KEY}),
    ("Logs_20140328.AssociateKmsKey", "AssociateKmsKey", {"logGroupName": "a", "kmsKeyId": KEY}),
    ("AWSEvents.CreateEventBus", "KmsKeyIdentifier|CreateEventBus", {"Name": "a", "KmsKeyIdentifier": KEY}),
    ("secretsmanager.CreateSecret", "KmsKeyId", {"Name": "b", "KmsKeyId": KEY}),
    ("AmazonSSM.PutParameter", "KeyId", {"Name": "b", "Value": "b", "Type": "SecureString", "KeyId": KEY}),
    (f"{ECS}.CreateService", "kmsKeyId", {"serviceName": "a", "taskDefinition": "disk", "volumeConfigurations": [EBS]}),
    (f"{ECS}.CreateCluster", "managedStorageConfiguration",
     {"configuration": {"managedStorageConfiguration": {"fargateEphemeralStorageKmsKeyId": KEY}}}),
])
def test_a_key_that_would_encrypt_nothing_is_refused(site, target, member, request_):
    assert re.match(f"refused: .*({member})", post(site, target, **request_))
