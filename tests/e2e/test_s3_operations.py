"""Permissions, bad input and cost of every S3 operation, at a manager whose store accepts everything.

S3 has no messages, so the tests that are generated from the other APIs' do not reach it.
"""
import collections
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import threading

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

import harness
from managers import Managers

BUCKET = "arn:aws:s3:::shop"
CONTROL = "/v20180820/tags/arn%3Aaws%3As3%3A%3A%3Ashop"
COPY = {"x-amz-copy-source": "other/key"}
CPU_S, STORE_REQUESTS = 0.5, 4  # The most that one request may cost.


def xml(path, content):
    for name in reversed(path.split("/")):
        content = f"<{name}>{content}</{name}>"
    return content


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def statement(effect, action, resource, **more):
    return {"Effect": effect, "Action": f"s3:{action}", "Resource": resource, **more}


# `action` defaults to the operation's name. The part of a body between two | may be repeated, with # for its number.
Row = collections.namedtuple("Row", "line action body headers", defaults=(None, "", {}))
TAGS = "|<Tag><Key>k#</Key><Value>v</Value></Tag>|"
POLICY = policy(statement("Deny", "*", ["MORE", f"{BUCKET}/x"], Principal="*")).replace('"MORE",', f'|"{BUCKET}/x#",|')
ROWS = {
    "ListBuckets": Row("GET /", "ListAllMyBuckets"),
    "CreateBucket": Row("PUT /shop", body=xml("CreateBucketConfiguration/LocationConstraint", harness.REGION)),
    "HeadBucket": Row("HEAD /shop", "ListBucket"),
    "DeleteBucket": Row("DELETE /shop"),
    "ListTagsForResource": Row(f"GET {CONTROL}"),
    "TagResource": Row(f"POST {CONTROL}", body=xml("TagResourceRequest/Tags", TAGS)),
    "UntagResource": Row(f"DELETE {CONTROL}?tagKeys=k"),
    "GetBucketPolicy": Row("GET /shop?policy"),
    "PutBucketPolicy": Row("PUT /shop?policy", body=POLICY),
    "DeleteBucketPolicy": Row("DELETE /shop?policy"),
    "GetBucketCors": Row("GET /shop?cors"),
    "PutBucketCors": Row("PUT /shop?cors", body=xml("CORSConfiguration/CORSRule", "|<AllowedOrigin>a#</AllowedOrigin>|" + xml("AllowedMethod", "GET"))),
    "DeleteBucketCors": Row("DELETE /shop?cors", "PutBucketCORS"),
    "GetPublicAccessBlock": Row("GET /shop?publicAccessBlock", "GetBucketPublicAccessBlock"),
    "PutPublicAccessBlock": Row("PUT /shop?publicAccessBlock", "PutBucketPublicAccessBlock", xml("PublicAccessBlockConfiguration/BlockPublicAcls", "true")),
    "DeletePublicAccessBlock": Row("DELETE /shop?publicAccessBlock", "PutBucketPublicAccessBlock"),
    "GetBucketOwnershipControls": Row("GET /shop?ownershipControls"),
    "PutBucketOwnershipControls": Row("PUT /shop?ownershipControls", body=xml("OwnershipControls/Rule/ObjectOwnership", "ObjectWriter")),
    "DeleteBucketOwnershipControls": Row("DELETE /shop?ownershipControls", "PutBucketOwnershipControls"),
    "GetBucketAcl": Row("GET /shop?acl"),
    "PutBucketAcl": Row("PUT /shop?acl", headers={"x-amz-acl": "private"}),
    "GetBucketLocation": Row("GET /shop?location"),
    "GetBucketAccelerateConfiguration": Row("GET /shop?accelerate", "GetAccelerateConfiguration"),
    "GetBucketRequestPayment": Row("GET /shop?requestPayment"),
    "GetBucketLogging": Row("GET /shop?logging"),
    "GetBucketWebsite": Row("GET /shop?website"),
    "GetBucketReplication": Row("GET /shop?replication", "GetReplicationConfiguration"),
    "GetObjectLockConfiguration": Row("GET /shop?object-lock", "GetBucketObjectLockConfiguration"),
    "GetBucketEncryption": Row("GET /shop?encryption", "GetEncryptionConfiguration"),
    "PutBucketEncryption": Row("PUT /shop?encryption", "PutEncryptionConfiguration",
                               xml("ServerSideEncryptionConfiguration/Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm", "AES256")),
    "DeleteBucketEncryption": Row("DELETE /shop?encryption", "PutEncryptionConfiguration"),
    "GetBucketVersioning": Row("GET /shop?versioning"),
    "PutBucketVersioning": Row("PUT /shop?versioning"),
    "GetBucketLifecycleConfiguration": Row("GET /shop?lifecycle", "GetLifecycleConfiguration"),
    # An enabled rule would add the manager's own requests to those that are counted.
    "PutBucketLifecycleConfiguration": Row("PUT /shop?lifecycle", "PutLifecycleConfiguration", xml(
        "LifecycleConfiguration", f"|<Rule><Status>Disabled</Status><Prefix>#/</Prefix>{xml('Expiration/Days', 1)}</Rule>|")),
    "DeleteBucketLifecycle": Row("DELETE /shop?lifecycle", "PutLifecycleConfiguration"),
    "GetBucketTagging": Row("GET /shop?tagging"),
    "PutBucketTagging": Row("PUT /shop?tagging", body=xml("Tagging/TagSet", TAGS)),
    "DeleteBucketTagging": Row("DELETE /shop?tagging", "PutBucketTagging"),
    "ListObjects": Row("GET /shop", "ListBucket"),
    "ListObjectsV2": Row("GET /shop?list-type=2", "ListBucket"),
    "ListObjectVersions": Row("GET /shop?versions", "ListBucketVersions"),
    "ListMultipartUploads": Row("GET /shop?uploads", "ListBucketMultipartUploads"),
    "DeleteObjects": Row("POST /shop?delete", "DeleteObject", xml("Delete", f"|{xml('Object/Key', 'key/')}|")),
    "GetObject": Row("GET /shop/key"),
    "HeadObject": Row("HEAD /shop/key", "GetObject"),
    "PutObject": Row("PUT /shop/key"),
    "CopyObject": Row("PUT /shop/key", "PutObject", headers=COPY),
    "DeleteObject": Row("DELETE /shop/key"),
    "GetObjectTagging": Row("GET /shop/key?tagging"),
    "PutObjectTagging": Row("PUT /shop/key?tagging"),
    "DeleteObjectTagging": Row("DELETE /shop/key?tagging"),
    "CreateMultipartUpload": Row("POST /shop/key?uploads", "PutObject"),
    "UploadPart": Row("PUT /shop/key?uploadId=u&partNumber=1", "PutObject"),
    "UploadPartCopy": Row("PUT /shop/key?uploadId=u&partNumber=1", "PutObject", headers=COPY),
    "ListParts": Row("GET /shop/key?uploadId=u", "ListMultipartUploadParts"),
    "CompleteMultipartUpload": Row("POST /shop/key?uploadId=u", "PutObject"),
    "AbortMultipartUpload": Row("DELETE /shop/key?uploadId=u"),
}
UNSIGNED = {"GetObject", "HeadObject", "ListObjects", "ListObjectsV2"}
SERVED = (200, 204, 404)  # 404: the bucket lacks that setting.


def repeated(body, count):
    return re.sub(r"\|(.*)\|", lambda part: "".join(part[1].replace("#", str(number)) for number in range(count)), body)


class Store(http.server.BaseHTTPRequestHandler):
    def answer(self):
        self.server.bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(404 if self.command == "GET" and "tagging" in self.path else 200)
        self.send_header("Content-Length", "9" if self.path == "/other/truncated" else "0")
        self.end_headers()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer

    def log_message(self, *_):
        pass


class Site:
    def __init__(self, managers, store):
        self.managers, self.name, self.store = managers, managers.leader(), store
        operator = self.create_key("operator")
        self.iam = managers.client(self.name, service="iam", keys=dict(zip(("aws_access_key_id", "aws_secret_access_key"), operator)))
        self.iam.create_user(UserName="eve")
        key = self.iam.create_access_key(UserName="eve")["AccessKey"]
        self.eve = key["AccessKeyId"], key["SecretAccessKey"]

    def create_key(self, *words):
        made = json.loads(self.managers.run_cais(self.name, "keys", "create", *words, "--json"))
        return made["key"]["id"], made["secret"]

    def send(self, row, keys=("any", "key")):
        """Return the status. Afterwards store.bodies has what the store got for this request."""
        method, path = row.line.split()
        address, body = self.managers.api(self.name), repeated(row.body, 1).encode("latin-1")
        headers = row.headers | ({"x-amz-account-id": "000000000000"} if "/tags/" in path else {})
        request = botocore.awsrequest.AWSRequest(method, f"http://{address}{path}", headers=headers, data=body)
        if keys:
            botocore.auth.S3SigV4Auth(botocore.credentials.Credentials(*keys), "s3", harness.REGION).add_auth(request)
        self.store.bodies = []
        with contextlib.closing(http.client.HTTPConnection(address, timeout=harness.HANG_S)) as connection:
            connection.request(method, path, body or None, dict(request.headers))
            return connection.getresponse().status

    def refusal(self, *request):
        status = self.send(*request)
        assert not self.store.bodies, f"the store got {str(request):.300}"
        return status

    def eve_may(self, *statements):
        self.iam.put_user_policy(UserName="eve", PolicyName="p", PolicyDocument=policy(statement("Allow", "GetObject", "arn:aws:s3:::other/key"), *statements))

    def set_policy(self, document):
        assert self.send(ROWS["DeletePublicAccessBlock"]) == 204
        assert self.send(Row("PUT /shop?policy", body=document)) == 200

    def cpu_s(self):
        fields = pathlib.Path(f"/proc/{self.managers.children[self.name].pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def open_site(path, name, keys_line, any_key=True):
    (path / "keys").touch(0o600)
    (path / "keys").write_text(f"aws_access_key_id = a\naws_secret_access_key = b\n{keys_line}\n")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Store) as store, contextlib.closing(Managers(path)) as managers:
        threading.Thread(target=store.serve_forever).start()
        if not any_key:
            managers.signing = []
        try:
            managers.bootstrap(name, "a", "--s3", f"http://127.0.0.1:{store.server_port}", "--s3-keys", path / "keys")
            yield Site(managers, store)
            managers.children[name].terminate()
            assert managers.wait_end(name) == 0
        finally:
            store.shutdown()


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with open_site(tmp_path_factory.mktemp("site"), "m1", "lifecycle = cais\ntags = cais") as made:
        yield made


def test_every_operation_has_a_row():
    table = (harness.ROOT / "server/services/s3/api/operations.c").read_text().partition("s3_operations[] = {")[2]
    assert sorted(re.findall(r"^    \{\w*\(?(\w*)", table, re.MULTILINE)) == sorted(ROWS)


def test_a_read_only_key_lists_objects_but_gets_none(tmp_path):
    with open_site(tmp_path, "m7", "", any_key=False) as own:
        viewer = own.create_key("viewer", "--read-only")
        assert own.send(ROWS["ListObjectsV2"], viewer) == 200
        for row in (ROWS["GetObject"], ROWS["HeadObject"], ROWS["CopyObject"], Row("GET /shop/key?versionId=1")):
            assert own.refusal(row, viewer) == 403
        assert own.send(ROWS["GetObject"], own.create_key("owner")) == 200


@pytest.mark.parametrize("name", ROWS)
def test_an_operation_needs_its_action_on_its_resource(site, name):
    row = ROWS[name]
    action = row.action or name
    resource = "*" if name == "ListBuckets" else f"{BUCKET}/key*" if "key" in row.line + row.body else BUCKET
    site.set_policy(POLICY)
    site.eve_may(statement("Allow", "*", "*"), statement("Deny", action, resource))
    assert site.refusal(row, site.eve) == 403
    site.eve_may(statement("Allow", action, resource))
    assert site.refusal(row, None) >= 400
    assert site.send(row, site.eve) in SERVED
    has_policy = name not in ("ListBuckets", "CreateBucket")
    site.set_policy(policy(statement("Deny", action, resource, Principal="*")))
    assert site.refusal(row, site.eve) == 403 if has_policy else site.send(row, site.eve) == 200
    site.eve_may()
    site.set_policy(policy(statement("Allow", action, resource, Principal="*")))
    assert site.send(row, None) == 200 if name in UNSIGNED else site.refusal(row, None) >= 400
    assert site.send(row, site.eve) in SERVED if has_policy else site.refusal(row, site.eve) == 403


@pytest.mark.parametrize("name", ROWS)
def test_bad_input_is_refused_before_the_store(site, name):
    row = ROWS[name]
    for parameter, status in (("unknown", 501), ("%FF", 400), ("a&a", 400)):
        assert site.refusal(row._replace(line=row.line + "?&"["?" in row.line] + parameter)) == status
    for bucket in ("..", "s%00p", "s" * 600) if "shop" in row.line else ():
        assert site.refusal(row._replace(line=row.line.replace("shop", bucket))) in (400, 501)
    assert site.refusal(row._replace(headers={"x-amz-unknown": "1"})) == 501
    body = repeated(row.body, 1)
    for at in range(1, len(body), 7):
        for bad in (body[:at], f"{body[:at]}\0{body[at:]}"):
            assert site.refusal(row._replace(body=bad)) == 400
        for odd in ("\xff", "&#0;", "<", "x" * 2000):
            assert site.send(row._replace(body=body[:at] + odd + body[at:])) in (200, 400)


@pytest.mark.parametrize("name", ROWS)
def test_the_largest_request_is_cheap(site, name):
    row = ROWS[name]
    site.eve_may(statement("Allow", "*", "*"))
    for count in (1, 50, 500, 1000, 10000) if "|" in row.body else (1,):
        site.set_policy(repeated(POLICY, 800))
        before_s = site.cpu_s()
        status = site.send(row._replace(body=repeated(row.body, count)), site.eve)
        assert status in (SERVED if count <= 50 else (200, 400) if count <= 1000 else (400,))
        assert site.cpu_s() - before_s < CPU_S and len(site.store.bodies) <= STORE_REQUESTS


@pytest.mark.parametrize("setting", ["lifecycle", "tagging"])
def test_deleting_a_setting_of_the_cluster_only_checks_that_the_bucket_exists(site, setting):
    assert site.send(Row(f"DELETE /shop?{setting}", body="ignored")) == 204 and site.store.bodies == [b""]
    assert site.send(Row(f"GET /shop?{setting}")) == 404


@pytest.mark.parametrize("name", ["GetBucketVersioning", "PutBucketCors", "PutBucketEncryption"])
def test_requests_about_settings_reach_the_store_one_at_a_time(site, monkeypatch, name):
    overlap, overlapping = threading.Barrier(2, timeout=0.5), []

    def answer(handler):
        with contextlib.suppress(threading.BrokenBarrierError):
            overlap.wait()
            overlapping.append(handler.requestline)
        handler.answer()

    for method in ("GET", "HEAD", "PUT"):
        monkeypatch.setattr(Store, f"do_{method}", answer)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert list(pool.map(site.send, (ROWS["PutBucketVersioning"], ROWS[name]))) == [200, 200]
    assert overlapping == []


def test_a_copy_fails_if_its_source_ends_early(tmp_path):
    with open_site(tmp_path, "m3", "") as own:  # The aborted upload may reach the store after the response.
        assert own.send(ROWS["UploadPartCopy"]._replace(headers={"x-amz-copy-source": "other/truncated"})) == 503


def test_the_keys_file_can_declare_that_the_store_is_seaweedfs(site, tmp_path):
    row = Row("PUT /shop/a%5Cb")
    assert site.send(row) == 200
    with open_site(tmp_path, "m4", "store = seaweedfs") as declared:
        assert declared.refusal(row) == 400
        (tmp_path / "keys").write_text("aws_access_key_id = a\naws_secret_access_key = b\nstore = minio\n")
        declared.managers.bootstrap("m5", "a", "--s3", f"http://127.0.0.1:{declared.store.server_port}", "--s3-keys", tmp_path / "keys")
        assert declared.managers.wait_end("m5") != 0 and "the option store must be seaweedfs" in declared.managers.log("m5")


def test_lifecycle_rules_skip_keys_that_the_store_confuses_with_others(tmp_path, monkeypatch):
    markers = "".join(f"<DeleteMarker><Key>{key}</Key><VersionId>1</VersionId><IsLatest>true</IsLatest></DeleteMarker>" for key in ("a\\b", "z"))
    deleted = []

    def get(handler):
        handler.send_response(200)
        handler.end_headers()
        handler.wfile.write(xml("ListVersionsResult", xml("IsTruncated", "false") + markers).encode())

    monkeypatch.setattr(Store, "do_GET", get)
    monkeypatch.setattr(Store, "do_DELETE", lambda handler: (deleted.append(handler.path), handler.answer()))
    with open_site(tmp_path, "m6", "lifecycle = cais") as own:
        rule = f"<Status>Enabled</Status><Prefix></Prefix>{xml('Expiration/ExpiredObjectDeleteMarker', 'true')}"
        assert own.send(Row("PUT /shop?lifecycle", body=xml("LifecycleConfiguration/Rule", rule))) == 200
        assert harness.wait_until("a marker is deleted", lambda: deleted)[0] == "/shop/z?versionId=1"


def test_a_buckets_policy_covers_the_files_of_a_task_without_a_role(site):
    def register(key):
        ecs.register_task_definition(family="job", containerDefinitions=[
            {"name": "job", "image": "job", "memory": 64, "environmentFiles": [{"type": "s3", "value": f"{BUCKET}/{key}"}]}])

    ecs = site.managers.client(site.name, keys={"aws_access_key_id": site.eve[0], "aws_secret_access_key": site.eve[1]})
    site.eve_may({"Effect": "Allow", "Action": "*", "Resource": "*"})
    site.set_policy(policy(statement("Deny", "GetObject", f"{BUCKET}/prod.env", Principal={"AWS": "arn:aws:iam::000000000000:user/eve"})))
    register("test.env")
    with pytest.raises(ecs.exceptions.AccessDeniedException, match="explicit deny"):
        register("prod.env")
