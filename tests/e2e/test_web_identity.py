"""A CI job assumes a role with the token of an OpenID Connect issuer, which here is a server on loopback."""
import base64
import contextlib
import hmac
import http.server
import json
import re
import ssl
import subprocess
import threading
import time

import botocore.exceptions
import pytest

import harness
from harness import wait_until
from managers import Managers

AUDIENCE, SUBJECT = "sts.amazonaws.com", "repo:shop/web:ref:refs/heads/main"
ACCOUNT = "arn:aws:iam::000000000000:"
CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}


def openssl(*words, data=None):
    return subprocess.run(["openssl", *map(str, words)], input=data, capture_output=True, check=True, timeout=harness.HANG_S).stdout


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Handler(http.server.BaseHTTPRequestHandler):
    """Each first path segment is an issuer. Some names misbehave."""

    def do_GET(self):
        issuer, name = self.server, self.path.split("/")[1]
        issuer.requested.append(name)
        if name == "stalled":
            issuer.ending.wait(harness.HANG_S)
            return
        keys = f"https://localhost:{issuer.server_port}/unlisted/keys" if name == "elsewhere" else f"{issuer.url(name)}/keys"
        self.send_response(302 if name == "moved" else 200)
        self.send_header("Location", f"{issuer.url('unlisted')}/keys")
        body = json.dumps({"issuer": issuer.url(name), "jwks_uri": keys, "keys": list(issuer.keys.values())}).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, path):
        super().__init__(("127.0.0.1", 0), Handler)
        self.path, self.keys, self.requested, self.ending = path, {}, [], threading.Event()
        for name, bits in (("rsa", 2048), ("short", 1024)):
            openssl("genrsa", "-out", path / name, bits)
            modulus = openssl("rsa", "-in", path / name, "-noout", "-modulus").decode().split("=")[1]
            self.keys[name] = {"kid": name, "kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}
        for alg in CURVES:
            self.add_key(alg, alg)
        openssl("req", "-x509", "-key", path / "rsa", "-subj", "/CN=issuer", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
                "-out", path / "ca.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(path / "ca.pem", path / "rsa")
        self.socket = context.wrap_socket(self.socket, server_side=True)

    def add_key(self, name, alg):
        curve, size = CURVES[alg]
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-out", self.path / name)
        point = openssl("pkey", "-in", self.path / name, "-pubout", "-outform", "DER")[-2 * size:]
        self.keys[name] = {"kid": name, "kty": "EC", "crv": curve, "x": encode(point[:size]), "y": encode(point[size:])}

    def url(self, name="ci"):
        return f"https://127.0.0.1:{self.server_port}/{name}"

    def token(self, alg="RS256", key="rsa", kid=None, name="ci", **claims):
        claims = {"iss": self.url(name), "sub": SUBJECT, "aud": AUDIENCE, "exp": time.time() + 3600} | claims
        signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": alg, "kid": kid or key}, claims))
        if alg == "none":
            return f"{signed}."
        if alg == "HS256":
            return f"{signed}.{encode(hmac.digest(self.keys[key]['n'].encode(), signed.encode(), 'sha256'))}"
        signature = openssl("dgst", f"-sha{alg[2:]}", "-sign", self.path / key, data=signed.encode())
        if alg in CURVES:
            numbers = re.findall(rb"INTEGER *:(\w+)", openssl("asn1parse", "-inform", "DER", data=signature))
            signature = b"".join(int(each, 16).to_bytes(CURVES[alg][1], "big") for each in numbers)
        return f"{signed}.{encode(signature)}"


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    with Issuer(tmp_path_factory.mktemp("issuer")) as made:
        threading.Thread(target=made.serve_forever).start()
        yield made
        made.ending.set()
        made.shutdown()


def trust(principal, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": principal, **more}]})


def assume(cluster, token, role="ci", **more):
    """Call a manager that starts as a follower. boto3 does not sign this operation."""
    return cluster.sts.assume_role_with_web_identity(RoleArn=f"{ACCOUNT}role/{role}", RoleSessionName="job", WebIdentityToken=token, **more)


def error_of(call, *words, **more):
    try:
        call(*words, **more)
    except botocore.exceptions.ClientError as error:
        return str(error)
    return ""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, issuer):
    with contextlib.closing(Managers(tmp_path_factory.mktemp("cluster"))) as made:
        made.three()
        made.sts, made.iam = (harness.client(f"http://{made.api('m2')}", service) for service in ("sts", "iam"))
        made.provider = made.iam.create_open_id_connect_provider(Url=issuer.url(), ThumbprintList=[], ClientIDList=[AUDIENCE])["OpenIDConnectProviderArn"]
        made.iam.create_open_id_connect_provider(Url=issuer.url("unlisted"), ThumbprintList=[], ClientIDList=[AUDIENCE])
        made.iam.create_role(RoleName="ci", AssumeRolePolicyDocument=trust(
            {"Federated": made.provider}, Condition={"StringLike": {f"{issuer.url().removeprefix('https://')}:sub": "repo:shop/web:*"}}))
        made.iam.attach_role_policy(RoleName="ci", PolicyArn="arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryFullAccess")
        assert "has not allowed" in error_of(assume, made, issuer.token()) and not issuer.requested
        made.run_cais("m1", "settings", "set", f"oidc-authority={issuer.path}/ca.pem",
                      "oidc-issuers=" + ",".join(map(issuer.url, ("stalled", "ci", "second", "elsewhere", "moved"))))
        wait_until("the keys have arrived", lambda: not error_of(assume, made, issuer.token()))
        yield made
        for name in list(made.children):
            made.children[name].terminate()
            assert made.wait_end(name) == 0


def test_a_token_gives_the_roles_permissions_and_is_not_recorded(cluster, issuer):
    def client(service, **more):
        keys = assume(cluster, token + "\n", **more)["Credentials"]
        return cluster.client("m1", service=service, keys={
            "aws_access_key_id": keys["AccessKeyId"], "aws_secret_access_key": keys["SecretAccessKey"], "aws_session_token": keys["SessionToken"]})

    token = issuer.token(aud=["other", AUDIENCE])
    client("ecr").create_repository(repositoryName="web")
    assert "assumed-role/ci/job is not authorized" in error_of(client("iam").list_users)
    narrowed = client("ecr", PolicyArns=[{"arn": "arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryPullOnly"}])
    assert "AccessDenied" in error_of(narrowed.delete_repository, repositoryName="web")
    assert "MaxSessionDuration" in error_of(assume, cluster, token, DurationSeconds=7200)
    trail = str(cluster.client("m2", service="cloudtrail").lookup_events()["Events"])
    assert "WebIdentityUser" in trail and SUBJECT in trail and token.split(".")[2] not in trail


@pytest.mark.parametrize("alg", ["RS256", "RS384", "RS512", *CURVES])
def test_each_algorithm_covers_the_claims(cluster, issuer, alg):
    good, other = (issuer.token(alg, alg if alg in CURVES else "rsa", sub=sub) for sub in (SUBJECT, "other"))
    assert assume(cluster, good)["SubjectFromWebIdentityToken"] == SUBJECT
    assert "signature is invalid" in error_of(assume, cluster, good.rsplit(".", 1)[0] + "." + other.rsplit(".", 1)[1])


@pytest.mark.parametrize("changes, error", [
    ({"alg": "none"}, "must be a JWT"), ({"alg": "HS256"}, "must be a JWT"), ({"exp": None}, "must be a JWT"), ({"sub": [SUBJECT]}, "must be a JWT"),
    ({"kid": "ES256"}, "signature is invalid"), ({"alg": "ES256", "key": "ES256", "kid": "rsa"}, "signature is invalid"),
    ({"key": "short"}, "signature is invalid"), ({"kid": "unknown"}, "InvalidIdentityToken"),
    ({"aud": "other"}, "Incorrect token audience"), ({"exp": int(time.time()) - 1}, "ExpiredTokenException"), ({"nbf": 2**33}, "not valid yet"),
    ({"sub": "repo:other/web:x"}, "AccessDenied"), ({"sub": "other", "Sub": SUBJECT}, "AccessDenied"), ({"sub": "x" * 20000}, "ValidationError"),
    ({"name": "unlisted"}, "has not allowed"), ({"name": "stalled"}, "IDPCommunicationError"),
])
def test_a_wrong_token_is_refused(cluster, issuer, changes, error):
    assert error in error_of(assume, cluster, issuer.token(**changes))


def test_only_a_role_that_names_the_provider_can_be_assumed(cluster, issuer):
    for name, principal in (("all", {"AWS": "*"}), ("account", {"AWS": f"{ACCOUNT}root"}), ("google", {"Federated": "accounts.google.com"})):
        cluster.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust(principal))
        assert "AccessDenied" in error_of(assume, cluster, issuer.token(), name)
    assert "AccessDenied" in error_of(assume, cluster, issuer.token(), "absent")
    assert "any repository" in error_of(cluster.iam.create_role, RoleName="github", AssumeRolePolicyDocument=trust(
        {"Federated": f"{ACCOUNT}oidc-provider/token.actions.githubusercontent.com"}))


def test_a_deny_on_a_claim_with_capitals_fails_closed(cluster, issuer):
    document = json.loads(trust({"Federated": cluster.provider}))
    condition = {"StringEquals": {f"{issuer.url().removeprefix('https://')}:clientId": "guest"}}
    document["Statement"].append(document["Statement"][0] | {"Effect": "Deny", "Condition": condition})
    cluster.iam.create_role(RoleName="staff", AssumeRolePolicyDocument=json.dumps(document))
    assert "explicit deny" in error_of(assume, cluster, issuer.token(clientId="guest"), "staff")


def test_the_provider_decides_which_audiences_count(cluster, issuer):
    iam, token = cluster.iam, issuer.token(name="second")
    arn = iam.create_open_id_connect_provider(Url=issuer.url("second"), ThumbprintList=[], Tags=[{"Key": "a", "Value": "1"}])["OpenIDConnectProviderArn"]
    it = {"OpenIDConnectProviderArn": arn}
    assert "EntityAlreadyExists" in error_of(iam.create_open_id_connect_provider, Url=issuer.url("second"), ThumbprintList=[])
    iam.create_role(RoleName="second", AssumeRolePolicyDocument=trust({"Federated": arn}))
    iam.add_client_id_to_open_id_connect_provider(ClientID=AUDIENCE, **it)
    wait_until("it is accepted", lambda: not error_of(assume, cluster, token, "second"))
    assert "AccessDenied" in error_of(assume, cluster, issuer.token(), "second")
    iam.remove_client_id_from_open_id_connect_provider(ClientID=AUDIENCE, **it)
    assert "audience" in error_of(assume, cluster, token, "second")
    iam.update_open_id_connect_provider_thumbprint(ThumbprintList=["f" * 40], **it)
    iam.tag_open_id_connect_provider(Tags=[{"Key": "b", "Value": "2"}], **it)
    iam.untag_open_id_connect_provider(TagKeys=["a"], **it)
    assert iam.get_open_id_connect_provider(**it)["ThumbprintList"] == ["f" * 40]
    assert iam.list_open_id_connect_provider_tags(**it)["Tags"] == [{"Key": "b", "Value": "2"}]
    assert {"Arn": arn} in iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]
    iam.delete_open_id_connect_provider(**it)
    assert "No OpenIDConnect provider" in error_of(assume, cluster, token, "second")


def test_nothing_is_fetched_from_elsewhere(cluster, issuer):
    for name, reason in (("elsewhere", "jwks_uri is not on a server"), ("moved", "status 302")):
        wait_until(reason, lambda reason=reason: reason in (cluster.path / "m2.log").read_text())
        assert "IDPCommunicationError" in error_of(assume, cluster, issuer.token(name=name))
    assert "unlisted" not in issuer.requested


def test_keys_rotate_across_a_change_of_leader_until_the_issuer_is_no_longer_trusted(cluster, issuer):
    cluster.kill("m1")
    del issuer.keys["rsa"]
    issuer.add_key("new", "ES256")
    token = issuer.token("ES256", "new")
    wait_until("the new key counts", lambda: not error_of(assume, cluster, token))
    assert "InvalidIdentityToken" in error_of(assume, cluster, issuer.token())
    cluster.run_cais("m2", "settings", "unset", "oidc-authority", check=False)  # m1 cannot confirm it.
    wait_until("its certificate is refused", lambda: re.search("oidc.fetch_failed.*/ci .*certificate", (cluster.path / "m2.log").read_text()))
    wait_until("its keys are gone", lambda: "IDPCommunicationError" in error_of(assume, cluster, token))
    cluster.run_cais("m2", "settings", "unset", "oidc-issuers", check=False)
    wait_until("it is not allowed", lambda: "has not allowed" in error_of(assume, cluster, token))
