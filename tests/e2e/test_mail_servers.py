"""A manager sends email, and above all its login, only to a server that it has verified."""
import contextlib
import itertools

import pytest

import advice
import outside
from harness import wait_until
from managers import Managers
from test_sns import Relay, serving

NUMBERS = itertools.count()
# The same server. Cais does not recognize the second name as local, and the certificate lacks it.
LOCAL, REMOTE = "127.0.0.1", "mail.localhost"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with contextlib.closing(Managers(tmp_path_factory.mktemp("mail"))) as made:
        outside.certificate(made.path / "relay")
        (made.path / "login").write_text("ann:secret\n")
        (made.path / "login").chmod(0o600)
        made.bootstrap()
        made.leader()
        yield made


@contextlib.contextmanager
def sending(cluster, host, has_tls, settings):
    """Yield a new server, to which the manager tries to send a message."""
    sns = cluster.client("m1", service="sns")
    values = {"smtp-authority": cluster.path / "relay.pem", "smtp-login": cluster.path / "login", "smtp-insecure": "on"}
    with serving(Relay(has_tls and cluster.path / "relay")) as relay:
        cluster.run_cais("m1", "settings", "set", f"smtp=smtp://{host}:{relay.server_address[1]}", *(f"{name}={values[name]}" for name in settings))
        topic = sns.create_topic(Name=f"topic-{next(NUMBERS)}")["TopicArn"]
        sns.subscribe(TopicArn=topic, Protocol="email", Endpoint="ann@example.test")
        try:
            yield relay
        finally:
            sns.delete_topic(TopicArn=topic)
            cluster.run_cais("m1", "settings", "unset", "smtp", *values)
            relay.shutdown()


@pytest.mark.parametrize("host, has_tls, settings, error", [
    (LOCAL, True, [], "self-signed certificate"),
    (LOCAL, True, ["smtp-login"], "self-signed certificate"),
    (LOCAL, False, ["smtp-login"], "STARTTLS not supported"),
    (f"ann:secret@{LOCAL}", False, [], "STARTTLS not supported"),
    (REMOTE, False, [], "STARTTLS not supported"),
    (REMOTE, True, ["smtp-authority"], "subject name")])
def test_an_unverified_server_gets_nothing(cluster, host, has_tls, settings, error):
    start = len(cluster.log("m1"))
    with sending(cluster, host, has_tls, settings) as relay:
        wait_until(f"the manager logs {error}", lambda: error in cluster.log("m1")[start:])
        assert not {"AUTH", "MAIL"} & set(relay.commands)


def test_a_server_with_a_private_authority_gets_the_login(cluster):
    with sending(cluster, LOCAL, True, ["smtp-authority", "smtp-login"]) as relay:
        wait_until("the mail arrives", lambda: relay.mails)
        assert relay.commands[:4] == ["EHLO", "STAR", "EHLO", "AUTH"]


@pytest.mark.parametrize("has_tls", [False, True])
def test_smtp_insecure_accepts_any_server_but_no_login_and_is_reported(cluster, has_tls):
    terminal = advice.Terminal(cluster.path / "m1")
    with sending(cluster, REMOTE, has_tls, ["smtp-insecure"]) as relay:
        wait_until("the mail arrives", lambda: relay.mails)
        assert "--smtp-insecure requires" in terminal.cais(f"settings set smtp-login={cluster.path}/login")
        terminal.watch("doctor")
        terminal.follow("Run `cais settings unset smtp-insecure`.")
        assert "smtp-insecure" not in terminal.run(f"cais doctor --dir {cluster.path}/m1", None)
