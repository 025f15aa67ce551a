"""The operator works from another machine, with an endpoint and an access key, as far as policies allow."""
import base64
import http.server
import json
import os
import re
import signal
import socket
import subprocess
import threading

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

import harness
from harness import CAIS, HANG_S, wait_until
from managers import Managers
from own_machine import on_a_machine_of_its_own

LAB = ("--workers", "3", "--runtime", "process")
ECS = "arn:aws:ecs:us-east-1:000000000000:"
NOBODY = "https://127.0.0.1:1"
OUTSIDE = "10.9.0.1"
# Prints the URI of its role's credentials, and then a greeting.
TALK = "echo $AWS_CONTAINER_CREDENTIALS_FULL_URI >&2; printf 'hello \\377\\n'; exec sleep 600"


class Laptop:
    """A machine that has an access key but no manager."""

    def __init__(self, home, endpoint, **variables):
        self.endpoint = endpoint
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(home), "CAIS_CONFIG": os.devnull, **harness.passed_on(), **variables}

    def having(self, key):
        words = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
                 "AWS_SESSION_TOKEN": key.get("SessionToken", "")}
        return Laptop(self.variables["HOME"], self.endpoint, **{**self.variables, **words})

    def line(self, words, endpoint):
        endpoint = self.endpoint if endpoint is None else endpoint
        return [str(word) for word in (CAIS, *(("--endpoint", endpoint) if endpoint else ()), *words)]

    def run(self, *words, endpoint=None, given=b"", **variables):
        done = subprocess.run(self.line(words, endpoint), input=given, capture_output=True, timeout=HANG_S,
                              env={**self.variables, **{name: str(value) for name, value in variables.items()}})
        done.stderr = done.stderr.decode()
        return done

    def start(self, *words, endpoint=None):
        return subprocess.Popen(self.line(words, endpoint), stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=self.variables)

    def out(self, *words, **how):
        done = self.run(*words, **how)
        assert done.returncode == 0, f"{words}: {done.stderr}"
        return done.stdout

    def json(self, *words, **how):
        return json.loads(self.out("--json", *words, **how))

    def refusal(self, *words, **how):
        done = self.run(*words, **how)
        assert done.returncode == 1 and not done.stdout, f"{words}: {done.stdout}{done.stderr}"
        return done.stderr


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def allow(actions, resource="*", **more):
    return {"Effect": "Allow", "Action": actions, "Resource": resource, **more}


def key_of_user(lab, name, *statements, managed=None):
    iam = lab.client(service="iam")
    iam.create_user(UserName=name)
    if statements:
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy(*statements))
    if managed:
        iam.attach_user_policy(UserName=name, PolicyArn=f"arn:aws:iam::aws:policy/{managed}")
    key = iam.create_access_key(UserName=name)["AccessKey"]
    lab.catch_up()  # Each manager authorizes calls from its own tables.
    return key


def urls(lab, *names):
    managers = lab.managers()
    return ",".join(f"https://{managers[name]['api']}" for name in names)


@pytest.fixture(scope="module")
def authority(lab):
    return lab.directory / "m1" / "identity" / "ca.pem"


@pytest.fixture(scope="module")
def laptop(lab, authority, tmp_path_factory):
    """Calls a follower over HTTPS."""
    return Laptop(tmp_path_factory.mktemp("home"), urls(lab, lab.followers()[0]), AWS_CA_BUNDLE=str(authority))


@pytest.fixture(scope="module")
def admin_key(lab):
    return key_of_user(lab, "admin", managed="AdministratorAccess")


@pytest.fixture(scope="module")
def admin(laptop, admin_key):
    return laptop.having(admin_key)


@pytest.fixture(scope="module")
def tasks(lab):
    """The task of each service: `web` allows exec, and `bank` writes to a log group and has a role that allows everything."""
    ecs, iam = lab.client(), lab.client(service="iam")
    role = iam.create_role(RoleName="all", AssumeRolePolicyDocument=policy(
        {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ecs-tasks.amazonaws.com"}}))["Role"]["Arn"]
    iam.put_role_policy(RoleName="all", PolicyName="all", PolicyDocument=policy(allow("*")))
    lab.client(service="logs").create_log_group(logGroupName="bank")
    container = {"name": "main", "image": "none", "memory": 64, "command": ["sh", "-c", TALK]}
    logging = {"logDriver": "awslogs", "options": {"awslogs-region": harness.REGION, "awslogs-group": "bank"}}
    ecs.create_cluster()
    ecs.register_task_definition(family="web", containerDefinitions=[container])
    ecs.register_task_definition(family="bank", taskRoleArn=role, containerDefinitions=[{**container, "logConfiguration": logging}])
    for name in ("web", "bank"):
        ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, enableExecuteCommand=name == "web")

    def running(name):
        return [task.id for task in lab.tasks(service=name) if task.status == "RUNNING"]
    found = {name: wait_until(f"{name} runs", lambda: running(name))[0] for name in ("web", "bank")}
    for task in found.values():
        wait_until("it has written", lambda: b"hello" in subprocess.run(
            [CAIS, "logs", "--dir", lab.directory, task], capture_output=True, timeout=HANG_S).stdout)
    return found


def test_the_commands_work_by_an_endpoint(lab, admin, tasks, tmp_path):
    assert admin.json("status")["leader"] == admin.json("managers", "list")["leader"] == lab.leader()
    assert admin.json("workers", "list")["workers"] == json.loads(lab.run_cais("workers", "list", "--json", "--dir", lab.directory).stdout)["workers"]
    assert any(check["subject"] == "machine" for check in admin.json("workers", "check", "w1")["checks"])
    assert admin.json("zone", "return", "us-east-1a")["status"] == "OPEN"
    token = admin.json("token", "create", "worker")["description"]["id"]
    assert admin.json("token", "revoke", token)["description"]["status"] == "REVOKED"
    assert admin.json("keys", "delete", admin.json("keys", "create", "ann")["key"]["id"]) == {}
    assert tasks["web"] in admin.out("events").decode()
    assert admin.json("top")["workerCount"] >= 0
    assert admin.json("run", "nginx", "--no-wait", "--count", "0", "--port", "8080:80")["service"] == "nginx"

    key = ("--recovery-key", admin.json("recovery-key", tmp_path / "key")["file"])
    made = admin.json("backup", tmp_path / "backup")
    assert admin.json("backup", "verify", tmp_path / "backup", endpoint="") == made
    assert admin.json("backup", "verify", tmp_path / "backup", *key, endpoint="")["index"] > 0
    assert admin.json("restore", tmp_path / "backup", tmp_path / "m9", *key, endpoint="")["cluster"] == made["cluster"]

    survey = admin.json("version", "--check")
    assert survey["upToDate"] and [one["compared"] for one in survey["managers"] + survey["workers"]] == ["same"] * 6

    record = json.loads(wait_until("it is recorded", lambda: admin.out("audit", "--json", "--name", "Backup")))
    assert record["userIdentity"]["userName"] == "admin" and record["sourceIPAddress"].startswith("127.")


def test_logs_and_commands_are_streams(lab, admin, tasks):
    assert admin.out("logs", tasks["web"][:24]) == b"hello \xff\n"
    lines = [json.loads(line) for line in admin.out("logs", "web", "--json").splitlines()]
    assert all(line.pop("time") and line.pop("service") == "web" for line in lines)
    assert {"task": tasks["web"], "container": "main", "stream": "stdout", "line": "hello \ufffd"} in lines
    assert "there is no task nothing" in admin.refusal("logs", "nothing")

    much = os.urandom(70 << 10)  # More than may be in flight at once.
    done = admin.run("exec", "web", "sh", "-c", "cat; echo bad >&2; exit 7", given=much)
    assert (done.returncode, done.stdout == much, done.stderr) == (7, True, "bad\n")
    assert admin.out("exec", "web", "echo", "plain", endpoint=lab.endpoint) == b"plain\n"
    record = json.loads(wait_until("it is recorded", lambda: admin.out("audit", "--json", "--name", "ExecInTask", "--most", "1")))
    assert record["userIdentity"]["userName"] == "admin" and record["resources"][0]["ARN"] == f"{ECS}task/default/{tasks['web']}"

    with admin.start("exec", "web", "sh", "-c", "echo $$; exec sleep 600") as silent:
        pid = int(silent.stdout.readline())
        silent.kill()
    wait_until("the command ends with its operator", lambda: not os.path.exists(f"/proc/{pid}"))


def test_policies_decide_and_give_no_way_to_more(lab, laptop, admin_key, tmp_path):
    reader = laptop.having(key_of_user(lab, "reader", managed="ReadOnlyAccess"))
    assert reader.json("managers", "list")["managers"] and reader.json("top")
    assert "user/reader is not authorized to perform: cais:DrainWorker" in reader.refusal("workers", "drain", "w1")

    power = laptop.having(key_of_user(lab, "power", managed="PowerUserAccess"))
    for words in (("keys", "create", "more"), ("token", "create", "worker"), ("token", "rotate", "manager"), ("backup", tmp_path / "b"),
                  ("recovery-key", tmp_path / "k")):
        assert "iam:CreateUser" in power.refusal(*words)
    assert "iam:DeleteAccessKey" in power.refusal("keys", "delete", admin_key["AccessKeyId"])
    assert not list(tmp_path.iterdir())


def test_logs_and_commands_need_the_actions_of_aws(lab, laptop, admin, tasks):
    team = laptop.having(key_of_user(
        lab, "team", allow(["logs:GetLogEvents", "ecs:DescribeServices"], f"{ECS}service/default/*"),
        allow("ecs:ExecuteCommand", [f"{ECS}cluster/default", f"{ECS}task/default/{tasks['web']}"],
              Condition={"StringEquals": {"ecs:container-name": "main"}})))
    assert b"hello" in team.out("logs", "web") and team.out("exec", "web", "echo", "in") == b"in\n"
    assert "logs:GetLogEvents on resource: arn:aws:logs:us-east-1:000000000000:log-group:bank:" in team.refusal("logs", "bank")
    assert "logs:GetLogEvents on resource: *" in team.refusal("logs", "--worker", "w1", "0" * 24)
    assert f"ecs:ExecuteCommand on resource: {ECS}task/default/{tasks['bank']}" in team.refusal("exec", "bank", "true")
    assert "cais:ListTaskUsage" in team.refusal("top") and "cais:CheckWorker" in team.refusal("workers", "check", "w1")
    assert "without enableExecuteCommand" in admin.refusal("exec", "bank", "true")


def test_a_reboot_needs_its_own_permission_and_a_command(lab, laptop, admin_key):
    key, reboot = key_of_user(lab, "inspector", allow("cais:DescribeMachine", "*")), field(3, b"w1") + field(13, b"")
    assert b"does not match this operation" in said_in_session(lab, key, "DescribeMachine", reboot)
    managers = laptop.having(admin_key).json("managers", "list")["managers"]
    for node in ("w1", *(each["id"] for each in managers)):
        reboot = field(3, node.encode()) + field(13, b"")
        assert b"cais:RebootMachine" in said_in_session(lab, key, "RebootMachine", reboot)
        wait_until("the refusal", lambda: b"it has no --reboot-command" in said_in_session(lab, admin_key, "RebootMachine", reboot))


def test_a_denial_holds_for_the_beginning_of_an_id(lab, laptop, tasks):
    most = laptop.having(key_of_user(lab, "most", allow("*"), {
        "Effect": "Deny", "Action": "logs:*", "Resource": "arn:aws:logs:*:*:log-group:bank:*"}))
    worker = {service: lab.tasks(service=service)[0].worker.rpartition("/")[2] for service in tasks}
    assert b"hello" in most.out("logs", "--worker", worker["web"], tasks["web"][:24])
    assert "log-group:bank:" in most.refusal("logs", "--worker", worker["bank"], tasks["bank"][:24])
    assert "log-group:bank:" in most.refusal("logs", "--worker", worker["bank"], tasks["bank"][-8:])
    both = most.run("logs", "web", "bank")
    assert both.returncode == 1 and "log-group:bank:" in both.stderr and b"bank" not in both.stdout


def field(number, value):
    """Encode a length-delimited field of a message in proto/ask.proto."""
    length, left = b"", len(value)
    while left > 127:
        length, left = length + bytes([left & 127 | 128]), left >> 7
    return bytes([number << 3 | 2]) + length + bytes([left]) + value


def framed(message):
    return len(message).to_bytes(4, "big") + message


def said_in_session(lab, key, action, question, frames=b""):
    """Return everything that a manager responds to a client that sends these bytes in its session."""
    host = lab.managers()[lab.leader()]["api"]
    body = json.dumps({"question": base64.b64encode(question).decode()})
    asked = botocore.awsrequest.AWSRequest("POST", f"http://{host}/", data=body, headers={
        "Host": host, "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"Cais.{action}"})
    botocore.auth.SigV4Auth(botocore.credentials.Credentials(key["AccessKeyId"], key["SecretAccessKey"]), "cais", harness.REGION).add_auth(asked)
    headers = {**asked.headers, "Connection": "Upgrade", "Upgrade": "cais-ask/1", "Content-Length": len(body)}
    with socket.create_connection(tuple(host.split(":")), timeout=HANG_S) as line, line.makefile("rb") as answer:
        line.sendall(("POST / HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + f"\r\n{body}").encode())
        head = b"".join(iter(lambda: answer.readline().strip(), b""))
        if b" 101 " not in head:
            return head + answer.read(int(re.search(rb"Content-Length: (\d+)", head)[1]))
        line.sendall(frames)
        said = b""
        while length := answer.read(4):
            frame = answer.read(int.from_bytes(length, "big"))
            said += frame
            if frame[0] >> 3 == 3:  # End
                break
        return said


def test_a_session_ends_at_a_frame_that_is_too_long(lab, admin_key, tasks):
    follow = field(1, tasks["web"].encode()) + field(5, b"\x08\x01")
    assert b"too long" in said_in_session(lab, admin_key, "ReadTaskLogs", follow, b"\xff\xff\xff\xff")


def test_a_command_gets_no_frames_but_those_of_operators(lab, admin_key, tasks):
    command = field(1, tasks["web"].encode()) + field(7, field(1, b"head") + field(1, b"-n1"))
    # The longest frame, with a Top.by of -1 in five bytes, which takes ten when it is encoded again.
    longest = field(1, field(1, b"x" * ((4 << 20) - 18)) + field(8, b"\x08\xff\xff\xff\xff\x0f"))
    assert len(longest) == 4 << 20
    assert b"still there" in said_in_session(lab, admin_key, "ExecInTask", command, framed(longest) + framed(field(4, b"still there\n")))


def test_input_is_acknowledged_in_sums_while_the_client_does_not_read(lab, tasks, tmp_path):
    """The test stands in for the agent, which has to keep each frame of `cais beside` until the client reads it."""
    task, copy, count = tasks["web"].rsplit("/", 1)[-1], tmp_path / "copy", 100
    directory, = lab.directory.glob(f"w*/tasks/{task}")
    command = b"".join(field(1, word.encode()) for word in ("sh", "-c", f"head -c {count} >{copy}"))
    agent, theirs = socket.socketpair()
    agent.settimeout(HANG_S)
    with agent, theirs, agent.makefile("rb") as answer:
        subprocess.run([CAIS, "beside", task], stdin=theirs, cwd=directory, check=True)
        agent.sendall(framed(field(1, field(1, task.encode()) + field(7, command))) + framed(field(4, b"x")) * count)
        wait_until("the command has read all", lambda: copy.exists() and copy.stat().st_size == count)
        taken = []
        while (frame := answer.read(int.from_bytes(answer.read(4), "big")))[0] >> 3 == 8:  # Frame.taken, until End
            taken.append(frame[1])
            agent.sendall(framed(bytes([8 << 3, len(taken)])))
    assert taken == [1, count - 1]


def test_a_remote_request_cannot_inject_lines_into_the_log(lab, admin_key, tasks):
    said_in_session(lab, admin_key, "CheckWorker", field(1, b"\nforged") + field(3, b"w1") + field(9, b""))
    said_in_session(lab, admin_key, "ExecInTask", field(1, tasks["web"].encode()) + field(4, b"\nforged") + field(7, field(1, b"true")))
    log = (lab.directory / lab.leader() / "log").read_text()
    assert 'container="?forged"' in log and "\nforged" not in log


def test_a_task_is_no_operator_whatever_its_role_allows(lab, laptop, admin, tasks):
    where = admin.out("logs", "--stderr", tasks["bank"]).decode().strip()
    given = json.loads(subprocess.run(["curl", "-fsS", "--noproxy", "*", where], capture_output=True, check=True, timeout=HANG_S).stdout)
    task = laptop.having({**given, "SessionToken": given["Token"]})
    assert "credentials of a task may not call it" in task.refusal("workers", "list")
    assert "credentials of a task may not call it" in task.refusal("exec", "web", "true")
    ecs = harness.session().client("ecs", endpoint_url=lab.endpoint, aws_access_key_id=given["AccessKeyId"],
                                   aws_secret_access_key=given["SecretAccessKey"], aws_session_token=given["Token"])
    with pytest.raises(ecs.exceptions.AccessDeniedException, match="credentials of a task"):
        ecs.execute_command(task=tasks["web"], command="true", interactive=True)


def test_keys_are_found_where_the_aws_command_has_them(lab, laptop, authority, admin_key, tmp_path):
    session = harness.session(aws_access_key_id=admin_key["AccessKeyId"], aws_secret_access_key=admin_key["SecretAccessKey"])
    key = session.client("sts", endpoint_url=lab.endpoint).get_session_token()["Credentials"]
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws" / "config").write_text(f"[profile work]\nca_bundle = {authority}\nendpoint_url = {NOBODY}\n")
    (tmp_path / ".aws" / "credentials").write_text(
        f"\ufeff[work]\r\naws_access_key_id={key['AccessKeyId']}\r\naws_secret_access_key = {key['SecretAccessKey']} \r\n"
        f"aws_session_token = {key['SessionToken']}\r\n")
    bare = Laptop(tmp_path, laptop.endpoint)
    assert bare.json("--profile", "work", "zone", "list") == bare.json("zone", "list", AWS_PROFILE="work")
    assert "no access key found" in bare.refusal("zone", "list")
    assert "--authority or AWS_CA_BUNDLE" in bare.having(key).refusal("zone", "list")
    assert bare.having(key).json("zone", "list", "--authority", authority)["zones"]


def test_one_rule_finds_the_cluster(lab, laptop, tmp_path):
    """The user has no permissions, so a refusal shows that the endpoint was used, and a list that the socket was."""
    nobody = laptop.having(key_of_user(lab, "nobody"))
    settings = tmp_path / "remote.conf"
    settings.write_text(f"endpoint = {NOBODY}, {nobody.endpoint}/\ndir = {lab.directory}\n")

    def asks(*words, **variables):
        done = nobody.run("zone", "list", *words, endpoint="", **variables)
        return "socket" if done.returncode == 0 else "endpoint" if "cais:ListZones" in done.stderr else done.stderr

    assert asks("--endpoint", nobody.endpoint, CAIS_DIR=lab.directory) == "endpoint"
    assert asks("--dir", lab.directory, CAIS_CONFIG=settings) == "socket"
    assert asks("--config", settings) == "endpoint"
    assert asks(CAIS_CONFIG=settings, CAIS_LAB_DIR=lab.directory) == "socket"
    assert asks(CAIS_ENDPOINT=nobody.endpoint, CAIS_LAB_DIR=lab.directory) == "socket"
    assert "no manager is running there" in asks(CAIS_ENDPOINT=nobody.endpoint, CAIS_DIR=tmp_path)
    settings.write_text(f"dir = {tmp_path}\n")
    assert asks(CAIS_ENDPOINT=nobody.endpoint, CAIS_CONFIG=settings) == "endpoint"
    assert "no manager is running there" in asks(AWS_ENDPOINT_URL=nobody.endpoint, CAIS_CONFIG=settings)
    assert "expected an endpoint such as" in asks("--endpoint", "m1:4510")
    assert "is the port missing" in asks("--endpoint", "https://127.0.0.1/")
    assert "Connection refused" in asks("--endpoint", NOBODY)
    assert "only one of them" in asks("--endpoint", nobody.endpoint, "--dir", lab.directory)


def test_run_needs_no_right_to_tag(lab, laptop):
    deny = {"Effect": "Deny", "Action": ["ecs:TagResource", "elasticloadbalancing:AddTags"], "Resource": "*"}
    untagging = laptop.having(key_of_user(lab, "untagging", allow("*"), deny))
    assert untagging.json("run", "nginx", "--name", "plain", "--no-wait", "--count", "0", "--port", "8081:80")["service"] == "plain"
    assert not lab.client().describe_task_definition(taskDefinition="plain", include=["TAGS"]).get("tags")


def test_slips_of_the_finger_are_named(laptop):
    for words, said in (("worker list", "`cais workers list`"), ("manager list", "`cais managers list`"),
                        ("--endpiont x zone list", "unknown option: --endpiont")):
        done = laptop.run(*words.split(), endpoint="")
        assert done.returncode == 2 and said in done.stderr, done.stderr


def test_a_change_that_may_have_been_done_is_not_sent_again(admin):
    with socket.create_server(("127.0.0.1", 0)) as mute:
        def hang_up():
            for _ in range(2):
                with mute.accept()[0] as client:
                    client.recv(65536)
        threading.Thread(target=hang_up, daemon=True).start()
        both = f"http://127.0.0.1:{mute.getsockname()[1]},{admin.endpoint}"
        assert "may have been executed" in admin.refusal("keys", "create", "twice", endpoint=both)
        assert "twice" not in [key["name"] for key in admin.json("keys", "list", endpoint=both)["keys"]]


def test_a_throttled_change_is_sent_to_the_next_manager(admin):
    class Busy(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.wfile.write(b"HTTP/1.1 400 Bad Request\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    body = b'{"__type": "ThrottlingException", "message": "Rate exceeded"}'
    with http.server.HTTPServer(("127.0.0.1", 0), Busy) as busy:
        threading.Thread(target=busy.serve_forever, daemon=True).start()
        address = f"http://127.0.0.1:{busy.server_port}"
        assert "cais keys create: Rate exceeded" in admin.refusal("keys", "create", "late", endpoint=address)
        admin.out("keys", "create", "late", endpoint=f"{address},{admin.endpoint}")
        busy.shutdown()
    assert "late" in [key["name"] for key in admin.json("keys", "list")["keys"]]


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_a_manager_goes_while_it_carries_a_session(lab, admin, tasks, how):
    first, second = lab.followers()
    pid = lab.managers()[first]["pid"]
    with admin.start("exec", "web", "cat", endpoint=urls(lab, first, second)) as command:
        command.stdin.write(b"before\n")
        command.stdin.flush()
        assert command.stdout.readline() == b"before\n"
        os.kill(pid, how)
        wait_until("it has ended", lambda: not os.path.exists(f"/proc/{pid}"))
        assert command.communicate(b"after\n", timeout=HANG_S)[0] == b"after\n" and command.returncode == 0
    lab.cais("start", first)
    wait_until("it is back", lambda: lab.client(lab.managers()[first]["api"]).list_clusters())


def rights_in_the_manual():
    """The table of docs/guides/remote.md: for each command, its actions and whether one has the mark †."""
    text = (harness.ROOT / "docs/guides/remote.md").read_text()
    rows = {}
    for command, cell in re.findall(r"^\| (`.*) \| (.*) \|$", text, re.M):
        actions = []
        for prefix, name in re.findall(r"`(\w+:)?([A-Z][\w*]+)`", cell):
            actions.append((prefix or actions[-1].split(":")[0] + ":") + name)
        rows[command.replace("`", "")] = [allow(actions)]
        if "†" in cell:
            rows[command.replace("`", "")].append(allow(re.findall(r"`(iam:\w+)`", text.split("\n† ")[1]), "arn:aws:iam::000000000000:user/*"))
    return rows


@pytest.mark.slow
def test_the_rights_in_the_manual_suffice(lab, laptop, admin, tasks, tmp_path):
    """It removes a worker, so it is the last test in this lab. A pair is a command that fails after it was authorized, and why."""
    token, key = admin.json("token", "create", "worker")["description"]["id"], admin.json("keys", "create", "spare")["key"]["id"]
    names = {each["id"]: each["name"] for each in admin.json("workers", "list")["workers"]}
    web, bank = (names[lab.tasks(service=name)[0].raw["containerInstanceArn"].split("/")[-1]] for name in ("web", "bank"))
    idle = min(set(names.values()) - {web, bank})
    wait_until("the log group has the output", lambda: lab.client(service="logs").filter_log_events(logGroupName="bank", filterPattern="hello")["events"])
    zone, no_volume = lab.workers()[idle]["zone"], "there is no volume"
    commands = {
        "run": ["run nginx --name shop --count 0 --port 8082:80", "run httpd --name shop --count 0 --port 8082:80"],
        "services list": ["services list"],
        "services show": ["services show shop"],
        "services scale, restart": ["services scale shop 0", "services restart shop"],
        "services rollback": ["services rollback shop"],
        "services remove": ["services remove shop"],
        "doctor": [("doctor", "no backups are scheduled")],
        "machines reboot": [(f"machines reboot {idle}", "--reboot-command")],
        "workers": ["workers list", f"workers check {idle}", f"workers drain {idle}", f"workers activate {idle}",
                    ("workers reclaim none", "none"), ("workers remove none", "none")],
        "zone": ["zone list", f"zone evacuate {zone}", f"zone fence {zone}", f"zone return {zone}"],
        "volumes": ["volumes list", *((f"volumes {each} none", no_volume) for each in ("show", "move", "backup", "restore", "cancel", "remove --yes"))],
        "volumes backup, restore with settings such as --repository or --every, or with --snapshot": [
            ("volumes backup none --every 1h", no_volume), ("volumes restore none --snapshot abcd", no_volume)],
        "addresses": ["addresses add 192.0.2.1", "addresses list", "addresses remove 192.0.2.1"],
        "managers": ["managers list", *((f"managers {each} none", "none") for each in ("remove", "promote", "demote", "transfer"))],
        "settings": ["settings list", "settings set backup-keep=3", "settings get backup-keep", "settings unset backup-keep"],
        "token list, revoke": ["token list", f"token revoke {token}"],
        "token create, rotate": ["token create worker", "token rotate worker"],
        "keys list, delete": ["keys list", f"keys delete {key}"],
        "keys create": ["keys create another"],
        "backups": ["backups"],
        "backup": [f"backup {tmp_path}/backup"],
        "events": ["events"],
        "top": ["top", "top web"],
        "cost": [f"cost prices set --vcpu 1 --currency EUR --zone {zone}", "cost", "cost advice", "cost prices remove --all"],
        "audit": ["audit"],
        "version --check": ["version --check"],
        "logs": ["logs web", f"logs {tasks['bank']}"],
        "logs --worker for an expired task": [(f"logs --worker {idle} {'0' * 32}", "0" * 32)],
        "exec, aws ecs execute-command": ["exec web true"],
        "machines replace": [f"machines replace {bank} --gone"],
        "logs when the worker is gone": [f"logs {tasks['bank']}", (f"logs {'0' * 32}", "there is no task")],
    }
    rights = rights_in_the_manual()
    assert rights.keys() == commands.keys()
    users, wrong = {}, []
    for number, (row, lines) in enumerate(commands.items()):
        users[row] = laptop.having(key_of_user(lab, f"manual{number}", *rights[row]))
        if row == "machines replace":
            lab.cais("kill", bank)
        for line, failure in (each if isinstance(each, tuple) else (each, None) for each in lines):
            done = users[row].run(*line.split())
            said = done.stdout.decode(errors="replace") + done.stderr
            if "not authorized" in said or (failure not in said if failure else done.returncode != 0):
                wrong.append(f"{line}: {said}")
    assert not wrong, "\n".join(wrong)

    for line in ("backup none --before true", "backup none --repository /elsewhere", "restore none --secret other", "restore none --snapshot abcd"):
        assert "iam:CreateUser" in users["volumes"].refusal("volumes", *line.split())


def test_secrets_do_not_cross_a_network_in_the_clear(tmp_path):
    if os.geteuid() != 0:
        pytest.skip("a network of its own takes root")

    def run_test():
        subprocess.run(f"ip link add out type bridge; ip address add {OUTSIDE}/24 dev out; ip link set out up", shell=True, check=True)
        cluster = Managers(tmp_path)
        cluster.signing = []
        try:
            cluster.bootstrap("m1", "a", "--bind", "0.0.0.0", "--advertise", OUTSIDE)
            cluster.leader()
            plain, secure = (f"{scheme}://{OUTSIDE}:{cluster.port}" for scheme in ("http", "https"))
            laptop = Laptop(tmp_path, secure, AWS_CA_BUNDLE=str(tmp_path / "m1" / "identity" / "ca.pem"))
            made = [json.loads(cluster.run_cais("m1", "keys", "create", *words, "--json")) for words in (["ann"], ["board", "--read-only"])]
            ann, board = (laptop.having({"AccessKeyId": key["key"]["id"], "SecretAccessKey": key["secret"]}) for key in made)

            assert "over HTTPS only" in ann.refusal("token", "list", endpoint=plain)
            cluster.run_cais("m1", "settings", "set", f"http-clients={OUTSIDE}")
            assert ann.json("token", "create", "worker")["token"] and ann.json("token", "list", endpoint=plain)["tokens"]
            assert "must be https://" in ann.refusal("token", "create", "worker", endpoint=plain)
            signed = subprocess.run(
                ["curl", "-sS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:cais", "--user", f"{made[0]['key']['id']}:{made[0]['secret']}",
                 "-H", "X-Amz-Target: Cais.Backup", "-H", "Content-Type: application/x-amz-json-1.1", "-d", "{}", plain + "/"],
                capture_output=True, text=True, check=True, timeout=HANG_S)
            assert "needs HTTPS" in signed.stdout

            assert board.json("managers", "list")["leader"] == "m1"
            for words in (("keys", "create", "more"), ("backup", tmp_path / "b"), ("logs", "web"), ("exec", "web", "true")):
                assert "is read-only" in board.refusal(*words)
        finally:
            cluster.close()

    on_a_machine_of_its_own(run_test)
