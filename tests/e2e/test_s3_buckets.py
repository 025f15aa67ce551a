"""A lab starts its own S3 store on first use, and bucket settings take effect."""
import concurrent.futures
import contextlib
import ctypes
import http.client
import io
import json
import os
import pathlib
import random
import re
import signal
import socket
import subprocess

import aws_cli
import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions
import object_store
import pytest

import harness
from harness import wait_until

pytestmark = object_store.needed


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{object_store.INSTALLED / 'bin'}:{os.environ['PATH']}")
        patch.delenv("CAIS_LAB_WEED", raising=False)
        try:
            made.up("--managers", "3", "--workers", "1", "--zones", "1", "--runtime", "process")
            assert store_pids(made) == []
            yield made
        finally:
            made.cais("down", "--purge", check=False)


@pytest.fixture
def s3(lab):
    return lab.client(service="s3")


@pytest.fixture
def store(lab, s3):
    """A client of the store itself, with which a test can make it lose a setting."""
    s3.list_buckets()
    keys = dict(re.findall(r"(aws_\w+) = (\w+)", (lab.directory / "s3" / "keys").read_text()))
    manager = re.findall(rf"node.started .*\b{lab.leader()}\b.*pid=(\d+)", (lab.directory / "lab.log").read_text())[-1]
    url = re.search(r"\bCAIS_S3=([^\0]+)", pathlib.Path(f"/proc/{manager}/environ").read_text())[1]
    return harness.session(**keys).client("s3", endpoint_url=url)


def directory_of(pid):
    with contextlib.suppress(OSError):
        return os.readlink(f"/proc/{pid}/cwd")


def store_pids(lab):
    """The pid of a store that has exited may belong to another process by now, so check the directory."""
    started = re.findall(r"lab.store_started pid=(\d+)", (lab.directory / "lab.log").read_text())
    return [int(pid) for pid in started if directory_of(pid) == str((lab.directory / "s3").resolve())]


def test_the_stores_own_ports_give_no_access_to_objects(lab, s3):
    s3.create_bucket(Bucket="private")
    s3.put_object(Bucket="private", Key="file", Body=b"secret" * 100000)
    ports = {name: int(port) for name, port in re.findall(r"(\w+\.port[.a-z]*)=([1-9]\d*)", (lab.directory / "s3" / "options").read_text())}

    for port in ports.values():
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", port), harness.HANG_S)

    def connect_in_its_network(port):
        """As any user could, where the kernel allows the store no network of its own."""
        with open(f"/proc/{store_pids(lab)[0]}/ns/net") as network:
            assert ctypes.CDLL(None).setns(network.fileno(), 0) == 0
        return socket.create_connection(("127.0.0.1", port), harness.HANG_S)

    def first_line(port, request):
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            connection = thread.submit(connect_in_its_network, port).result()
        with connection, contextlib.suppress(ConnectionError):
            connection.sendall(request.encode())
            return connection.recv(12)
        return b""

    for server, request, status in (("s3", "GET /private/file", b"403"), ("filer", "GET /buckets/private/file", b"404"),
                                    ("master", "GET /col/delete?collection=private", b"404"), ("volume", "GET /1,0101010101", b"401")):
        assert first_line(ports[f"{server}.port"], f"{request} HTTP/1.1\r\nHost: localhost\r\n\r\n").endswith(status), server
        assert first_line(ports[f"{server}.port.grpc"], "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") == b"", server
        assert os.stat(f"/tmp/seaweedfs-{server}-grpc-{ports[f'{server}.port.grpc']}.sock").st_mode & 0o077 == 0
    assert len(s3.get_object(Bucket="private", Key="file")["Body"].read()) == 600000
    s3.delete_object(Bucket="private", Key="file")
    s3.delete_bucket(Bucket="private")


def refusal(call, **request):
    with pytest.raises(botocore.exceptions.ClientError) as raised:
        call(**request)
    return "{Code}: {Message}".format(**raised.value.response["Error"])


def send(lab, method, path, headers=None, body="", signed=False):
    request = botocore.awsrequest.AWSRequest(method, lab.endpoint + path, headers=headers, data=body.encode())
    if signed:
        botocore.auth.S3SigV4Auth(botocore.credentials.Credentials("any", "key"), "s3", "us-east-1").add_auth(request)
    connection = http.client.HTTPConnection("127.0.0.1", lab.port, timeout=harness.HANG_S)
    try:
        connection.request(method, path, body or None, dict(request.headers))
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers
    finally:
        connection.close()


def policy(*rows):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": effect, "Principal": {"AWS": who}, "Action": "s3:*", "Resource": f"arn:aws:s3:::{what}"} for effect, who, what in rows]})


def test_the_store_listens_only_on_loopback(lab, s3):
    s3.list_buckets()
    (pid,) = store_pids(lab)
    sockets = subprocess.run(["nsenter", "--net", "--target", str(pid), "ss", "-Hltunp"], check=True, capture_output=True, text=True).stdout.splitlines()
    assert {line.split()[4].rpartition(":")[0] for line in sockets if f"pid={pid}," in line} == {"127.0.0.1"}


def test_a_bucket_policy_allows_and_denies_and_goes_with_its_bucket(lab, s3):
    iam = lab.client(service="iam")
    arn = iam.create_user(UserName="ann")["User"]["Arn"]
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    ann = harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]).client("s3", endpoint_url=lab.endpoint)
    document = policy(("Allow", arn, "*"), ("Deny", "*", "shared/secret"))
    assert "NoSuchBucket:" in refusal(s3.put_bucket_policy, Bucket="shared", Policy=document)
    for bucket in ("shared", "shared-not"):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="secret")
    assert "AccessDenied" in refusal(ann.put_object, Bucket="shared", Key="a/b")

    first, second = (lab.client(api=lab.managers()[name]["api"], service="s3") for name in lab.followers())
    first.put_bucket_policy(Bucket="shared", Policy=document)
    assert second.get_bucket_policy(Bucket="shared")["Policy"] == document
    ann.put_object(Bucket="shared", Key="a/b")
    assert "explicit deny" in refusal(ann.get_object, Bucket="shared", Key="secret")
    for source in ("shared/secret", "shared-not/secret"):
        assert "AccessDenied" in refusal(ann.copy_object, Bucket="shared", Key="copy", CopySource=source)

    assert "BucketNotEmpty" in refusal(s3.delete_bucket, Bucket="shared")
    assert "BucketAlready" in refusal(s3.create_bucket, Bucket="shared")
    assert s3.get_bucket_policy(Bucket="shared")["Policy"] == document
    s3.delete_objects(Bucket="shared", Delete={"Objects": [{"Key": "a/b"}, {"Key": "secret"}]})
    s3.delete_bucket(Bucket="shared")
    s3.create_bucket(Bucket="shared")
    assert "NoSuchBucketPolicy" in refusal(s3.get_bucket_policy, Bucket="shared")


def test_unsigned_reads_need_a_public_policy_and_no_block(lab, s3):
    s3.create_bucket(Bucket="site")
    s3.put_object(Bucket="site", Key="open/page", Body=b"text")
    s3.put_object(Bucket="site", Key="closed")
    public = policy(("Allow", "*", "site/open/*"), ("Allow", "000000000000", "site/*"))
    assert "BlockPublicPolicy" in refusal(s3.put_bucket_policy, Bucket="site", Policy=public)
    s3.delete_public_access_block(Bucket="site")
    s3.put_bucket_policy(Bucket="site", Policy=public)
    assert send(lab, "GET", "/site/open/page")[:2] == (200, "text")
    for method, path in (("GET", "/site/closed"), ("GET", "/site"), ("GET", "/site?policy"), ("DELETE", "/site/open/page")):
        assert send(lab, method, path)[0] == 403, path
    s3.put_public_access_block(Bucket="site", PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    assert send(lab, "GET", "/site/open/page")[0] == 403


def test_cors_rules_apply_to_browser_requests(lab, s3):
    s3.create_bucket(Bucket="uploads")
    s3.put_bucket_cors(Bucket="uploads", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["https://*.example.com"], "AllowedMethods": ["PUT"], "AllowedHeaders": ["content-*"], "ExposeHeaders": ["ETag"]}]})
    page = {"Origin": "https://app.example.com"}
    preflight = {**page, "Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "Content-Type, content-md5"}
    status, _, headers = send(lab, "OPTIONS", "/uploads/a", preflight)
    assert (status, headers["Access-Control-Allow-Origin"]) == (200, page["Origin"])
    for name in preflight:
        assert send(lab, "OPTIONS", "/uploads/a", {**preflight, name: "other"})[0] == 403
    assert send(lab, "PUT", "/uploads/a", page, signed=True)[2]["Access-Control-Expose-Headers"] == "ETag"
    assert "Access-Control-Allow-Origin" not in send(lab, "GET", "/uploads/a", page, signed=True)[2]


def test_access_logs_are_deleted_with_their_bucket(lab, s3):
    logs, prefix = lab.client(service="logs"), "/aws/elasticloadbalancing/"

    def groups():
        return {group["logGroupName"].removeprefix(prefix) for group in logs.describe_log_groups(logGroupNamePrefix=prefix + "access")["logGroups"]}

    logs.create_log_group(logGroupName=prefix + "access/own")
    for name in ("access", "access/web", "access-2"):
        logs.create_log_group(logGroupName=prefix + name, tags={"cais:deleted-with-bucket": name.partition("/")[0]})
    assert "NoSuchBucket" in refusal(s3.delete_bucket, Bucket="access")
    s3.create_bucket(Bucket="access")
    s3.put_object(Bucket="access", Key="a")
    assert "not empty" in str(refusal(s3.delete_bucket, Bucket="access"))
    assert len(groups()) == 4
    s3.delete_object(Bucket="access", Key="a")
    s3.delete_bucket(Bucket="access")
    assert groups() == {"access/own", "access-2"}


def test_access_logs_stay_unless_the_caller_may_delete_them(lab, s3):
    iam, logs, prefix = lab.client(service="iam"), lab.client(service="logs"), "/aws/elasticloadbalancing/"
    trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}]}
    role = iam.create_role(RoleName="admin", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    iam.attach_role_policy(RoleName="admin", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    key = lab.client(service="sts").assume_role(RoleArn=role, RoleSessionName="bob", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "*", "Resource": "*"},
        {"Effect": "Deny", "Action": "logs:DeleteLogGroup", "Resource": f"arn:aws:logs:*:*:log-group:{prefix}denied/b:*"}]}))["Credentials"]
    bob = harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"],
                          aws_session_token=key["SessionToken"]).client("s3", endpoint_url=lab.endpoint)
    for bucket, left in (("denied", 2), ("permitted", 0)):
        s3.create_bucket(Bucket=bucket)
        for name in "ab":
            logs.create_log_group(logGroupName=f"{prefix}{bucket}/{name}", tags={"cais:deleted-with-bucket": bucket})
        bob.delete_bucket(Bucket=bucket)
        assert len(logs.describe_log_groups(logGroupNamePrefix=prefix + bucket)["logGroups"]) == left


def test_s3_control_has_the_same_tags(lab, s3):
    def control(method, query="", body=""):
        return send(lab, method, "/v20180820/tags/arn%3Aaws%3As3%3A%3A%3Atagged" + query, {"x-amz-account-id": "000000000000"}, body, signed=True)

    def tags(root, *keys):
        return f"<{root}><Tags>{''.join(f'<Tag><Key>{key}</Key><Value>1</Value></Tag>' for key in keys)}</Tags></{root}>"

    assert control("GET")[0] == 404
    assert send(lab, "PUT", "/tagged", body=tags("CreateBucketConfiguration", "a", "b"), signed=True)[0] == 200
    control("POST", body=tags("TagResourceRequest", "c"))
    assert {tag["Key"] for tag in s3.get_bucket_tagging(Bucket="tagged")["TagSet"]} == set("abc")
    assert "at most 50" in control("POST", body=tags("TagResourceRequest", *range(48)))[1]
    control("DELETE", "?tagKeys=a&tagKeys=c")
    assert control("GET")[1] == tags("ListTagsForResourceResult", "b")
    control("DELETE", "?tagKeys=b")
    assert control("GET")[1] == tags("ListTagsForResourceResult")


def encryption(**default):
    return {"ServerSideEncryptionConfiguration": {"Rules": [{"ApplyServerSideEncryptionByDefault": default}]}}


def test_other_settings_are_refused_by_name(s3):
    s3.create_bucket(Bucket="plain")
    cold = {"Status": "Enabled", "Filter": {"Tag": {"Key": "a", "Value": "1"}}, "Transitions": [{"Days": 30, "StorageClass": "GLACIER"}]}
    for name, call, request in (
            ("public-read", s3.put_bucket_acl, {"ACL": "public-read"}),
            ("MalformedPolicy", s3.put_bucket_policy, {"Policy": "{}"}),
            ("20 KiB", s3.put_bucket_policy, {"Policy": " " * 30000}),
            ("20 KiB", s3.put_bucket_tagging, {"Tagging": {"TagSet": [{"Key": str(key), "Value": "&" * 256} for key in range(50)]}}),
            ("website", s3.put_bucket_website, {"WebsiteConfiguration": {}}),
            ("Filter/Tag", s3.put_bucket_lifecycle_configuration, {"LifecycleConfiguration": {"Rules": [cold]}}),
            ("KMSMasterKeyID", s3.put_bucket_encryption, encryption(SSEAlgorithm="aws:kms", KMSMasterKeyID="mine"))):
        assert name in refusal(call, Bucket="plain", **request)


def test_lifecycle_rules_expire_what_they_select(s3):
    rules = [{"Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Date": "2020-01-01"}},
             {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}, "Transitions": [{"Days": 0, "StorageClass": "GLACIER"}],
              "NoncurrentVersionExpiration": {"NoncurrentDays": 1}, "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}]
    assert "NoSuchBucket" in refusal(s3.put_bucket_lifecycle_configuration, Bucket="aging", LifecycleConfiguration={"Rules": rules})
    for bucket in ("aging", "history"):
        s3.create_bucket(Bucket=bucket)
        if bucket == "history":
            s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for key in ("new", "new", "old/a&b ü+?"):
            s3.put_object(Bucket=bucket, Key=key)
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})
    wait_until("only the old ones expire", lambda: [
        each["Key"] for bucket in ("aging", "history") for each in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["new", "new"])
    history = s3.list_object_versions(Bucket="history")
    assert (len(history["Versions"]), len(history["DeleteMarkers"])) == (3, 1)
    for bucket in ("aging", "history"):
        answer = s3.get_bucket_lifecycle_configuration(Bucket=bucket)
        assert answer["Rules"][1] == rules[1] and "all_storage_classes_128K" in answer["ResponseMetadata"]["HTTPHeaders"].values()
        s3.delete_bucket_lifecycle(Bucket=bucket)
        assert "NoSuchLifecycleConfiguration" in refusal(s3.get_bucket_lifecycle_configuration, Bucket=bucket)


def test_lifecycle_rules_reach_keys_that_the_stores_own_pages_omit(s3, store):
    kept = [f"app/{number:03}" for number in range(101)]  # They fill a page. The store has app.js after them, S3 before.
    s3.create_bucket(Bucket="paged")
    for key in [*kept, "app.js"]:
        store.put_object(Bucket="paged", Key=key)
    s3.put_bucket_lifecycle_configuration(Bucket="paged", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": "app."}, "Expiration": {"Date": "2020-01-01"}}]})
    wait_until("only the old one expires", lambda: [each["Key"] for each in s3.list_objects_v2(Bucket="paged")["Contents"]] == kept)
    s3.delete_bucket_lifecycle(Bucket="paged")


def test_emptied_directories_do_not_hide_a_buckets_objects(s3):
    s3.create_bucket(Bucket="sparse")
    for key in ("a/a/1", "b/1", "c/1", "d/1", "z/z/kept"):
        s3.put_object(Bucket="sparse", Key=key)
        if key.endswith("1"):
            s3.delete_object(Bucket="sparse", Key=key)
    assert "BucketNotEmpty" in refusal(s3.delete_bucket, Bucket="sparse")


# ---- keys and listings

PIECES = ["a", "a", "a", "b", "/", "/", "-", ".", " ", "0", "ü", "\U0001f600", "\ufb01", "%2F", "+", "&", "\\", "..", ".v", ".versions", ".uploads"]
SEED, STEPS = int(os.environ.get("E2E_S3_SEED", "1")), int(os.environ.get("E2E_S3_STEPS", "150"))
# The operation, its limit, its lists of objects, and its markers by their names in a response.
LISTINGS = {
    "v1": ("list_objects", "MaxKeys", ["Contents"], {"NextMarker": "Marker"}),
    "v2": ("list_objects_v2", "MaxKeys", ["Contents"], {"NextContinuationToken": "ContinuationToken"}),
    "versions": ("list_object_versions", "MaxKeys", ["Versions", "DeleteMarkers"], {"NextKeyMarker": "KeyMarker", "NextVersionIdMarker": "VersionIdMarker"}),
    "uploads": ("list_multipart_uploads", "MaxUploads", ["Uploads"], {"NextKeyMarker": "KeyMarker", "NextUploadIdMarker": "UploadIdMarker"}),
}


def outcome(call, **request):
    """Return the error code, or None and the response."""
    try:
        return None, call(**request)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"], None


def related_key(rng, keys):
    start = rng.choice(keys) if keys and rng.random() < 0.9 else ""
    start = start[:rng.randint(0, len(start))] if rng.random() < 0.6 else start
    return start + "".join(rng.choices(PIECES, k=rng.randint(0 if start else 1, 2)))


def is_ordinary(key):
    """Whether SeaweedFS can hold the key, if no other one is in its way."""
    return not re.search(r"\\|(^|/)\.{0,2}/|(^|/)\.\.?$|\.versions/|(^|/)\.uploads/|^\.uploads$", key)


def check_listing(s3, bucket, kind, items, prefix="", delimiter="", marker="", limit=1000):
    """Compare each page with `items`, which has (key, id) in S3's order for each key."""
    operation, limit_name, lists, markers = LISTINGS[kind]
    expected = []
    for key, identifier in sorted(items, key=lambda item: item[0].encode()):
        head, found, _ = key[len(prefix):].partition(delimiter) if delimiter else ("", "", "")
        item = (prefix + head + found, "common") if found else (key, identifier)
        if key.startswith(prefix) and item[0].encode() > marker.encode() and item not in expected[-1:]:
            expected.append(item)
    request = {"Bucket": bucket, "Prefix": prefix, "Delimiter": delimiter, limit_name: limit,
               {"v1": "Marker", "v2": "StartAfter"}.get(kind, "KeyMarker"): marker}
    for start in range(0, max(len(expected), 1), limit):
        page = getattr(s3, operation)(**request)
        groups = [[(each["Key"], each.get("VersionId", each.get("UploadId"))) for each in page.get(name, [])] for name in lists]
        groups.append([(each["Prefix"], "common") for each in page.get("CommonPrefixes", [])])
        wanted = expected[start:start + limit]
        assert set().union(*groups) == set(wanted), f"{request}: {groups}, not {wanted}"
        assert groups == [[item for item in wanted if item in group] for group in map(set, groups)], request
        assert page["IsTruncated"] == (start + limit < len(expected)), request
        request |= {sent: page.get(received, "") for received, sent in markers.items()}


def check_listings(s3, bucket, rng, kinds, count):
    """`kinds` has the items of each kind of listing."""
    for kind, items in kinds.items():
        keys = [key for key, _ in items]
        check_listing(s3, bucket, kind, items)
        check_listing(s3, bucket, kind, items, limit=7)
        for _ in range(count):
            prefix, marker = rng.choice(keys)[:rng.choice([0, 1, 2, 3, 6])], rng.choice(["", related_key(rng, keys)])
            if is_ordinary(prefix + "x") and not {".", ".."} & set(marker.split("/")):
                check_listing(s3, bucket, kind, items, prefix, rng.choice(["", "/", "/", "-", "a/"]), marker, rng.choice([3, 15, 40]))


@pytest.mark.parametrize("is_versioned", [False, True])
def test_a_bucket_behaves_like_a_dictionary(s3, store, is_versioned):
    rng, bucket = random.Random(SEED), f"dictionary-{is_versioned:d}"
    objects, versions, uploads, used = {}, [], [], []
    s3.create_bucket(Bucket=bucket)
    if is_versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for step in range(STEPS):
        key = related_key(rng, used)
        where, is_folder = {"Bucket": bucket, "Key": key}, key.endswith("/")
        body = b"" if is_folder else f"{step}".encode()
        code, response = outcome(s3.put_object, **where, Body=body)
        if not is_ordinary(key) or (is_versioned and "/.uploads" in "/" + key):
            assert code == "InvalidArgument", key
        elif code:
            assert code in ("ExistingObjectIsFile", "ExistingObjectIsDirectory") and not is_versioned, key
            assert any(other.startswith(key + "/") or key.startswith(other + "/") for other in used), key
        else:
            objects[key] = body
            used.append(key)
            if (version := (key, response.get("VersionId", "null"))) not in versions:
                versions.insert(0, version)
            if not is_folder and step % 5 == 0:
                uploads += [(key, s3.create_multipart_upload(**where)["UploadId"]) for _ in range(rng.randint(1, 2))]

        key = where["Key"] = rng.choice([related_key(rng, used), *used[-1:], rng.choice(used or "a").rstrip("/"), rng.choice(used or "a") + "/"])
        if not is_ordinary(key) or "/.uploads" in "/" + key:
            continue
        code, response = outcome(s3.get_object, **where)
        assert (code or response["Body"].read()) == objects.get(key, "NoSuchKey"), key
        assert outcome(s3.head_object, **where)[0] == (None if key in objects else "404"), key
        if rng.random() < 0.4 and not (is_versioned and key.endswith("/")):
            response = s3.delete_object(**where)
            objects.pop(key, None)
            versions = [(key, response["VersionId"]), *versions] if is_versioned else [each for each in versions if each[0] != key]

    for key, body in objects.items():
        assert store.get_object(Bucket=bucket, Key=key)["Body"].read() == body
    current = [(key, None) for key in objects]
    versions = [each for each in versions if not re.search(r"(^|/)\.uploads.*/", each[0])]  # The store omits them.
    check_listings(s3, bucket, rng, {"v1": current, "v2": current, "versions": versions, "uploads": sorted(uploads)}, STEPS // 15)


def test_listings_find_keys_that_the_store_has_far_from_their_place(s3, store):
    s3.create_bucket(Bucket="far")
    store.put_object(Bucket="far", Key="log")
    s3.put_bucket_versioning(Bucket="far", VersioningConfiguration={"Status": "Enabled"})
    numbered = [f"{start}{number:02}" for start in ("app/", "app-", "log-", "gone/") for number in range(20)]
    numbered[:0] = [f"b{number}/x" for number in range(20)]
    versions = [("log", "null")]
    for key in [*numbered, *["log"] * 20, "app", "app.js", "gone/kept"]:
        versions.insert(0, (key, store.put_object(Bucket="far", Key=key)["VersionId"]))
    for key in numbered[-20:]:
        versions.insert(0, (key, store.delete_object(Bucket="far", Key=key)["VersionId"]))
    current = [(key, None) for key in dict(versions) if key not in numbered[-20:]]
    for prefix, delimiter in (("", ""), ("", "/"), ("gone/", "/"), ("log.v", ""), ("log.versions/", "")):
        check_listing(s3, "far", "v2", current, prefix, delimiter, limit=9)
        check_listing(s3, "far", "versions", versions, prefix, delimiter, limit=9)
    for prefix, marker in (("app/", "gone/a"), ("log", "app/1"), ("", "log.versions/v"), ("", ".uploads/0")):
        check_listing(s3, "far", "v1", current, prefix, marker=marker)


def test_a_second_sync_changes_nothing(lab, s3, tmp_path):
    files = ["app/main.js", "app/view.js", "app.js", "app-old/a", "app-old.js", "app b", "index.html", "ü+%2F"]
    for file in files:
        (tmp_path / file).parent.mkdir(exist_ok=True)
        (tmp_path / file).write_text(file)
        os.utime(tmp_path / file, (1e9, 1e9))

    def sync(*options):
        status, output, errors = aws_cli.run(
            ["--endpoint-url", lab.endpoint, "s3", "sync", "--delete", "--no-progress", *options, str(tmp_path), "s3://synced"],
            {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "key", "AWS_DEFAULT_REGION": harness.REGION, "LC_ALL": "C.UTF-8"}, int(harness.HANG_S))
        assert status == 0, errors
        return output

    s3.create_bucket(Bucket="synced")
    assert sync().count("upload:") == len(files)
    assert sync() == sync("--page-size", "2") == ""
    (tmp_path / "app.js").unlink()
    assert sync() == "delete: s3://synced/app.js\n"


@pytest.mark.parametrize("versioning", [None, "Enabled", "Suspended"])
def test_parallel_uploads_into_new_directories_all_succeed(s3, versioning):
    at = {"Bucket": f"parallel-{versioning}".lower()}
    s3.create_bucket(**at)
    if versioning:
        s3.put_bucket_versioning(**at, VersioningConfiguration={"Status": versioning})
    for _ in range(2):  # The second write to a new store waits until it has warmed up. Parallel writes would fail meanwhile.
        s3.put_object(**at, Key="first", Body=b"x")
    keys = [f"d{directory}/{name}" for directory in range(8) for name in ("a", "b", "c/d", "c/e", "c/f/g", "c/f/h", "i", "j")]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: s3.put_object(**at, Key=key, Body=b"x"), keys))
    assert [each["Key"] for each in s3.list_objects_v2(**at)["Contents"]] == [*keys, "first"]


def test_a_key_reaches_no_other_object(lab, s3, store):
    iam = lab.client(service="iam")
    arn = iam.create_user(UserName="bea")["User"]["Arn"]
    key = iam.create_access_key(UserName="bea")["AccessKey"]
    bea = harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]).client("s3", endpoint_url=lab.endpoint)
    at = {"Bucket": "homes"}
    s3.create_bucket(**at)
    s3.put_bucket_policy(**at, Policy=policy(("Allow", arn, "homes/bea/*"), ("Deny", arn, "homes/bea/locked/*")))
    stored = {"bea/locked/notes": b"1", "bea/own": b"2", "bob/notes": b"3", "folder/": b""}
    for name, body in stored.items():
        s3.put_object(**at, Key=name, Body=body)
    for name, code in (("bea/..\\bob\\notes", "InvalidArgument"), ("bea/locked\\notes", "AccessDenied")):
        for call in (bea.get_object, bea.put_object, bea.delete_object, bea.create_multipart_upload, bea.get_object_tagging):
            assert outcome(call, **at, Key=name)[0] == code
        assert outcome(bea.copy_object, **at, Key="bea/copy", CopySource={**at, "Key": name})[0] == code
        assert outcome(bea.delete_objects, **at, Delete={"Objects": [{"Key": name}]})[0] == code

    for name in ("bea/own/", "folder"):
        s3.delete_object(**at, Key=name)
        assert "final slash" in refusal(s3.delete_objects, **at, Delete={"Objects": [{"Key": name}]})
        assert "NoSuchKey" in refusal(s3.put_object_tagging, **at, Key=name, Tagging={"TagSet": []})
        assert "NoSuchKey" in refusal(s3.copy_object, **at, Key="copy", CopySource={**at, "Key": name})
    assert "NoSuchKey" in refusal(s3.get_object, **at, Key="bob", Range="bytes=0-9")
    assert "backslash" in refusal(s3.delete_object, **at, Key="bea\\own")
    for character in "\ufffe\uffff":
        assert "U+FFFF" in refusal(s3.put_object, **at, Key=f"bea/{character}", Body=b"x")
    assert "without a body" in refusal(s3.put_object, **at, Key="bea/own/", Body=b"x" * 2000)
    assert "Invalid version id" in refusal(s3.delete_object, **at, Key="bea/own", VersionId="other")
    assert "ExistingObjectIsDirectory" in refusal(s3.copy_object, **at, Key="bob", CopySource="homes/bea/own")
    assert "KeyTooLongError" in refusal(s3.copy_object, **at, Key="x" * 256, CopySource="homes/bea/own")
    upload = s3.create_multipart_upload(**at, Key="late/b/c")["UploadId"]
    part = s3.upload_part(**at, Key="late/b/c", UploadId=upload, PartNumber=1, Body=b"x")
    s3.put_object(**at, Key="late", Body=stored.setdefault("late", b"4"))
    assert "ExistingObjectIsFile" in refusal(s3.complete_multipart_upload, **at, Key="late/b/c", UploadId=upload,
                                             MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    assert "own data" in refusal(s3.get_object, **at, Key=f".uploads/{upload}/0001.part")
    assert {each["Key"]: store.get_object(**at, Key=each["Key"])["Body"].read() for each in store.list_objects_v2(**at)["Contents"]} == stored

    assert send(lab, "PUT", "/homes/copy", {"x-amz-copy-source": "homes%2Fbea%2Fown"}, signed=True)[0] == 200
    assert "NoSuchBucket" in refusal(s3.put_object, Bucket="never-created", Key="a/b")
    assert "InvalidBucketName" in refusal(s3.list_objects_v2, Bucket="status")
    assert "InvalidBucketName" in refusal(s3.create_bucket, Bucket="status")
    s3.delete_bucket_policy(Bucket="status")  # An earlier version may have created the bucket.


def start_upload(api, path, size):
    """Send all of a PutObject but its last byte. Return the connection."""
    request = botocore.awsrequest.AWSRequest("PUT", f"http://{api}{path}", headers={"Content-Length": str(size)}, data=bytes(size))
    botocore.auth.S3SigV4Auth(botocore.credentials.Credentials("any", "key"), "s3", "us-east-1").add_auth(request)
    connection = http.client.HTTPConnection(api, timeout=harness.HANG_S)
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 << 10)
    connection.request("PUT", path, bytes(size - 1), dict(request.headers))
    return connection


def finish_upload(connection):
    """Return the error code, or None."""
    with contextlib.closing(connection):
        connection.send(bytes(1))
        response = connection.getresponse()
        return None if response.status == 200 else re.search("<Code>(.*)</Code>", response.read().decode())[1]


@pytest.mark.parametrize("slow, fast, code", [("a/b/c", "a", "ExistingObjectIsFile"), ("d", "d/e", "ExistingObjectIsDirectory"), ("v/w", "v", None)])
def test_of_two_concurrent_writes_that_conflict_only_one_succeeds(lab, s3, slow, fast, code):
    bucket = "racing" if code else "racing-versions"
    here, there = (manager["api"] for manager in list(lab.managers().values())[:2])
    outcome(s3.create_bucket, Bucket=bucket)
    if not code:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="first", Body=b"x")  # The store creates the bucket's volumes.
    upload = start_upload(here, f"/{bucket}/{slow}", 4 << 20)  # It exceeds all buffers, so the manager has checked the key.
    for key, expected in ((fast, code and "SlowDown"), (f"{slow[0]}-unrelated", None)):
        assert finish_upload(start_upload(here, f"/{bucket}/{key}", 2)) == expected
    assert finish_upload(start_upload(there, f"/{bucket}/{fast}", 2)) is None
    assert finish_upload(upload) == code
    assert finish_upload(start_upload(here, f"/{bucket}/{fast}", 2)) is None
    assert {each["Key"] for each in s3.list_objects_v2(Bucket=bucket, Prefix=slow[0])["Contents"]} == {
        fast, f"{slow[0]}-unrelated", *([] if code else [slow])}


def test_an_old_version_has_no_key_of_its_own(s3):
    s3.create_bucket(Bucket="old-versions")
    s3.put_bucket_versioning(Bucket="old-versions", VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket="old-versions", Key="config", Body=b"secret")["VersionId"]
    for call in (s3.get_object, s3.put_object, s3.delete_object):
        assert "own data" in refusal(call, Bucket="old-versions", Key=f"config.versions/v_{version}")
    assert "NoSuchKey" in refusal(s3.get_object, Bucket="old-versions", Key="config.versions")
    assert s3.get_object(Bucket="old-versions", Key="config", VersionId=version)["Body"].read() == b"secret"


def test_objects_under_keys_that_are_now_refused_stay_readable(s3, store):
    keys = ["windows\\file", "photo", "photo/thumb", "notes.versions/1", "docs/.uploads/1"]
    s3.create_bucket(Bucket="earlier")
    for key in keys:
        store.put_object(Bucket="earlier", Key=key, Body=key.encode())
    assert [s3.get_object(Bucket="earlier", Key=key)["Body"].read().decode() for key in keys] == keys


def test_settings_that_are_sent_at_once_are_all_kept(s3):
    rule = {"ID": "old", "Status": "Disabled", "Filter": {}, "Expiration": {"Days": 1}}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for bucket in (f"busy-{number}" for number in range(10)):
            s3.create_bucket(Bucket=bucket)
            for done in [pool.submit(call, Bucket=bucket, **request) for call, request in (
                    (s3.put_bucket_encryption, encryption(SSEAlgorithm="AES256")),
                    (s3.put_bucket_versioning, {"VersioningConfiguration": {"Status": "Enabled"}}),
                    (s3.put_bucket_tagging, {"Tagging": {"TagSet": [{"Key": "a", "Value": "1"}]}}),
                    (s3.put_bucket_lifecycle_configuration, {"LifecycleConfiguration": {"Rules": [rule]}}))]:
                done.result()
            wait_until("the store's cache is current", lambda name=bucket: s3.get_bucket_versioning(Bucket=name).get("Status") == "Enabled")
            assert s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]
            assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"]
            assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"][0]["ID"] == "old"


def test_the_clusters_tags_override_those_of_the_store(s3, store):
    old, new = ([{"Key": "a", "Value": value}] for value in ("1", "<Tag> & é"))
    assert "NoSuchBucket" in refusal(s3.put_bucket_tagging, Bucket="labels", Tagging={"TagSet": new})
    s3.create_bucket(Bucket="labels")
    store.put_bucket_tagging(Bucket="labels", Tagging={"TagSet": old})
    wait_until("the store's tags are shown", lambda: s3.get_bucket_tagging(Bucket="labels")["TagSet"] == old)
    s3.delete_bucket_tagging(Bucket="labels")
    store.put_bucket_tagging(Bucket="labels", Tagging={"TagSet": old})
    assert "NoSuchTagSet" in refusal(s3.get_bucket_tagging, Bucket="labels")

    s3.put_bucket_tagging(Bucket="labels", Tagging={"TagSet": new})
    store.delete_bucket_tagging(Bucket="labels")
    s3.put_object(Bucket="labels", Key="key")
    s3.put_object_tagging(Bucket="labels", Key="key", Tagging={"TagSet": old})
    assert s3.get_bucket_tagging(Bucket="labels")["TagSet"] == new


def test_objects_are_encrypted_even_if_the_store_loses_the_setting(lab, s3, store):
    text, setting = os.urandom(4096), encryption(SSEAlgorithm="AES256")
    for bucket in ("source", "lost"):
        s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket="source", Key="plain", Body=text)
    s3.put_bucket_encryption(Bucket="lost", **setting)
    wait_until("the store has lost it", lambda: store.delete_bucket_encryption(Bucket="lost"))

    s3.put_object(Bucket="lost", Key="small", Body=text)
    s3.put_object(Bucket="lost", Key="empty")
    s3.copy_object(Bucket="lost", Key="copy", CopySource="source/plain")
    s3.upload_fileobj(io.BytesIO(text * 2100), "lost", "parts")
    stored = b"".join(path.read_bytes() for path in (lab.directory / "s3").glob("lost_*.dat"))
    assert len(stored) > len(text) * 2100 and stored.count(text[:64]) == 0
    for key, count in (("small", 1), ("empty", 0), ("copy", 1), ("parts", 2100)):
        got = s3.get_object(Bucket="lost", Key=key)
        assert (got["Body"].read().count(text), got["ServerSideEncryption"]) == (count, "AES256"), key
    assert setting.items() <= s3.get_bucket_encryption(Bucket="lost").items()

    own_key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    s3.put_object(Bucket="lost", Key="own", Body=text, **own_key)
    assert s3.get_object(Bucket="lost", Key="own", **own_key)["Body"].read() == text
    assert "AccessDenied" in refusal(s3.get_object, Bucket="lost", Key="own", **own_key | {"SSECustomerKey": "x" * 32})

    s3.delete_bucket_encryption(Bucket="lost")
    assert "NotFound" in refusal(s3.get_bucket_encryption, Bucket="lost")
    assert "ServerSideEncryption" not in s3.put_object(Bucket="lost", Key="plain", Body=text)


def test_a_copy_in_parts_is_intact_and_encrypted_as_requested(lab, s3):
    text, source_key = os.urandom(9 << 20), {}
    own_key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    for number in range(5):
        s3.create_bucket(Bucket=f"hop-{number}")
        s3.put_object(Bucket=f"hop-{number}", Key="first", Body=b"This waits until a new store accepts uploads.")
    s3.put_bucket_encryption(Bucket="hop-1", **encryption(SSEAlgorithm="AES256"))
    s3.put_object(Bucket="hop-0", Key="a b+é", Body=text)
    for number, options in enumerate(({}, {"ServerSideEncryption": "AES256"}, own_key, {}), 1):
        bucket, key = f"hop-{number}", own_key if options is own_key else {}
        s3.copy({"Bucket": f"hop-{number - 1}", "Key": "a b+é"}, bucket, "a b+é", options | source_key)
        assert s3.get_object(Bucket=bucket, Key="a b+é", **key)["Body"].read().count(text) == 1, bucket
        assert any(text[:64] in path.read_bytes() for path in (lab.directory / "s3").glob(f"{bucket}_*.dat")) == (number == 4)
        source_key = {f"CopySource{name}": value for name, value in key.items()}


def test_a_part_is_copied_from_the_given_version_and_range(s3):
    s3.create_bucket(Bucket="ranges")
    s3.put_bucket_versioning(Bucket="ranges", VersioningConfiguration={"Status": "Enabled"})
    wait_until("versioning acts", lambda: s3.put_object(Bucket="ranges", Key="from").get("VersionId"))
    old, new = (s3.put_object(Bucket="ranges", Key="from", Body=body) for body in (b"0123456789", b"new"))
    upload = {"Bucket": "ranges", "Key": "to"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    request = upload | {"PartNumber": 1, "CopySource": f"ranges/from?versionId={old['VersionId']}"}
    for code, change in (("NoSuchKey", {"CopySource": "ranges/absent"}),
                         ("NoSuchUpload", {"UploadId": "absent"}),
                         ("InvalidArgument", {"CopySourceRange": "bytes=5-10"}),
                         ("InvalidArgument", {"CopySourceRange": "2-4"}),
                         ("PreconditionFailed", {"CopySource": "ranges/from", "CopySourceIfMatch": old["ETag"]}),
                         ("PreconditionFailed", {"CopySource": "ranges/from", "CopySourceIfNoneMatch": new["ETag"]})):
        assert code in refusal(s3.upload_part_copy, **request | change), change
    for options in ({}, {"CopySourceRange": "bytes=0-9"}, {"CopySourceRange": "bytes=2-4"}):
        part = s3.upload_part_copy(**request, **options)
        assert part["CopySourceVersionId"] == old["VersionId"]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]})
    assert s3.get_object(Bucket="ranges", Key="to")["Body"].read() == b"234"


def test_settings_survive_the_leader(lab, s3):
    s3.create_bucket(Bucket="steady")
    s3.put_bucket_acl(Bucket="steady", ACL="log-delivery-write")
    lab.cais("kill", lab.leader())
    assert len(wait_until("the next leader", lambda: s3.get_bucket_acl(Bucket="steady"))["Grants"]) == 3


def test_an_object_with_a_kms_key_is_refused_with_the_reason(s3):
    s3.create_bucket(Bucket="keyless")
    kms = {"Bucket": "keyless", "Key": "a", "ServerSideEncryption": "aws:kms"}
    for write in (lambda: s3.put_object(Body=b"a", **kms),
                  lambda: s3.copy_object(CopySource="keyless/plain", **kms),
                  lambda: s3.create_multipart_upload(**kms)):
        with pytest.raises(s3.exceptions.ClientError, match="InvalidArgument.*aws:kms.*AES256"):
            write()


def test_encrypted_objects_survive_the_store_and_nothing_outlives_the_lab(lab, s3, store):
    text = os.urandom(4096)
    s3.create_bucket(Bucket="safe")
    s3.put_bucket_encryption(Bucket="safe", **encryption(SSEAlgorithm="aws:kms", KMSMasterKeyID="alias/aws/s3"))
    s3.put_object(Bucket="safe", Key="small", Body=text)
    s3.copy_object(Bucket="safe", Key="copy", CopySource="safe/small")
    s3.upload_fileobj(io.BytesIO(text * 2100), "safe", "parts")
    stored = b"".join(path.read_bytes() for path in (lab.directory / "s3").glob("safe_*.dat"))
    assert len(stored) > len(text) * 2100 and stored.count(text[:64]) == 0

    os.kill(*store_pids(lab), signal.SIGKILL)
    wait_until("the store has exited", lambda: not store_pids(lab))
    for key, count in (("small", 1), ("copy", 1), ("parts", 2100)):
        assert s3.get_object(Bucket="safe", Key=key)["Body"].read().count(text) == count, key

    ports = re.findall(r"(\w+)\.port\.grpc=(\d+)", (lab.directory / "s3" / "options").read_text())
    store.list_buckets()  # Its connection stays open, and must not keep the lab's daemon alive.
    lab.cais("down")
    assert store_pids(lab) == []
    assert [pathlib.Path(f"/tmp/seaweedfs-{server}-grpc-{port}.sock").exists() for server, port in ports] == [False] * 4
