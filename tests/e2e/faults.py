"""Which faults the running test has injected, and which errors of clients they explain.

Tests do not report their faults. An audit hook sees the signals that they send and the commands that they run. A test that
injects a fault in another way, such as through a library call, calls note().

Outside pytest's files in this directory, as in the benchmarks, nothing is watched and every error counts as explained.
"""
import contextlib
import dataclasses
import http.client
import re
import sys
import time
import urllib.error

import botocore.exceptions
import botocore.handlers

CLIENT_ERRORS = (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError, OSError, http.client.HTTPException)
# A leader that is starved, or has lost its majority and does not know it yet, throttles.
NO_LEADER = re.compile("No leader is known|The cluster is upgrading|Leadership was lost|Rate exceeded|no manager (can be reached )?that keeps", re.I)
DISK_FULL = re.compile(r"The disk of manager \S+ is full")
FRONT_RESET = re.compile(r"^(\S+) \S+ info front\.reset ", re.M)

LAB_FAULTS = ("inject", "kill", "stop", "cut", "delay", "reset", "fail-zone")
FAULT_COMMAND = re.compile(rf"\blab ({'|'.join(LAB_FAULTS)}|run|explore)\b")
ELECTION_COMMAND = re.compile(r" managers (transfer|remove)\b")
# The settings of a file's managers are chosen before it runs, so this is read from its source.
FAULT_IN_SOURCE = re.compile("|".join((
    rf'cais\("({"|".join(LAB_FAULTS)}|run)"', r'"lab", "(run|explore|drive)"', r"\.(kill|kill_worker|power_off|reboot|plug)\(", "SIG(STOP|KILL)",
    r"start_experiment\(", "without_deadlines", "INJECTS_FAULTS = True")))


@dataclasses.dataclass
class State:
    is_watched: bool = False
    file_injects: bool = False
    test_injected: bool = False
    test_caused_election: bool = False  # It has started a manager, or moved the leadership.
    manager_is_starting: bool = False  # Until it serves, it closes the connections that it accepts.
    test_began: str = ""  # As logs write the time.
    lab_logs: set = dataclasses.field(default_factory=set)


now = State()


def are_injected_by(source):
    """Whether a test file with this text injects faults. If only its helpers do, it says INJECTS_FAULTS = True."""
    return FAULT_IN_SOURCE.search(source) is not None


@contextlib.contextmanager
def watched(file_injects):
    """For the duration of a test file."""
    global now
    before, now = now, State(is_watched=True, file_injects=file_injects)
    try:
        yield
    finally:
        now = before


def begin_test():
    now.test_injected = now.test_caused_election = now.manager_is_starting = False
    now.test_began = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())


def note():
    """The running test injects a fault."""
    now.test_injected = True


def note_managers_serve():
    now.manager_is_starting = False


def check_declared(lab_command):
    assert lab_command not in LAB_FAULTS or now.file_injects or not now.is_watched, \
        f"`cais lab {lab_command}` is a fault, and needs the default failure detection: set INJECTS_FAULTS = True in the test file"


def has_manager_stalled():
    """Whether a lab's endpoint has logged during this test that it gave a manager up. A busy machine can cause that."""
    texts = (log.read_text(errors="replace") for log in tuple(now.lab_logs) if log.exists())
    return any(when >= now.test_began for text in texts for when in FRONT_RESET.findall(text))


def may_break_connections():
    return now.test_injected or now.manager_is_starting or not now.is_watched or has_manager_stalled()


def may_lack_leader():
    """With the default failure detection, a stall of a busy machine causes an election too."""
    return now.file_injects or now.test_caused_election or may_break_connections()


@contextlib.contextmanager
def api_connection(host, port, timeout):
    """A plain HTTP connection to a manager or to a lab's endpoint."""
    with contextlib.closing(http.client.HTTPConnection(host, int(port), timeout=timeout)) as connection:
        try:
            yield connection
        except (http.client.HTTPException, ConnectionResetError, BrokenPipeError) as error:
            error.broke_api_connection = True
            raise


def is_broken(error):
    """A load balancer without targets closes connections too, so only those to the API count."""
    return isinstance(error, (botocore.exceptions.HTTPClientError, botocore.exceptions.IncompleteReadError)) or hasattr(error, "broke_api_connection")


def explain(error):
    """Whether the running test's faults explain this error of a call, so that the call may be repeated."""
    if isinstance(error, botocore.exceptions.ClientError):
        status, said = error.response["ResponseMetadata"]["HTTPStatusCode"], error.response.get("Error", {})
        return may_lack_leader() and (status == 503 or NO_LEADER.search(said.get("Message") or "") is not None)
    if isinstance(error, botocore.exceptions.ConnectionError):
        return may_lack_leader()
    return is_broken(error) and may_break_connections()


def explain_output(text):
    """The same for the error output of the aws CLI."""
    if re.search("Connection was closed|Connection broken|Read timeout", text):
        return may_break_connections()
    return bool(NO_LEADER.search(text) or re.search("Could not connect|No manager of the lab", text)) and may_lack_leader()


def is_throttled(error):
    return isinstance(error, botocore.exceptions.ClientError) and error.response.get("Error", {}).get("Code") == "SlowDown"


def is_failure(error):
    """Whether a server failed or broke a connection. A refusal is no failure, and neither is a port that is not open yet, a
    load balancer without targets, a missing file, or the end of a timeout that the test chose."""
    if isinstance(error, botocore.exceptions.ClientError):
        return error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500 and not is_throttled(error)
    if isinstance(error, urllib.error.HTTPError):
        return error.code == 500
    return is_broken(error) and not isinstance(error, botocore.exceptions.ReadTimeoutError)


def is_unexplained(error):
    """Whether a loop that has caught this error must not go on."""
    if now.test_injected and DISK_FULL.search(str(error)):  # Waits go on after this. Clients do not, since it lasts.
        return False
    return now.is_watched and is_failure(error) and not explain(error)


def error_of_attempt(response, caught_exception, operation):
    """From the arguments of botocore's event needs-retry. None if the attempt succeeded."""
    if response and response[0].status_code >= 400:
        return botocore.exceptions.ClientError(response[1], operation.name)
    return caught_exception


# ---- hooks

def on_audit_event(event, arguments):
    if event in ("os.kill", "os.killpg") and arguments[1] != 0:
        note()
    elif event == "subprocess.Popen":
        line = " ".join(map(str, arguments[1]))
        if FAULT_COMMAND.search(line):
            note()
        elif " manager --" in line:
            now.test_caused_election = now.manager_is_starting = True
        elif ELECTION_COMMAND.search(line):
            now.test_caused_election = True


def after_attempt(request_dict, response, caught_exception, operation, **_):
    error = error_of_attempt(response, caught_exception, operation)
    if is_unexplained(error):
        request_dict["context"]["unexplained"] = error


def before_attempt(request, **_):
    """A client with the SDK's own retries gets the error that it was about to hide."""
    if error := request.context.get("unexplained"):
        raise error


def install_hooks():
    """They apply to the boto3 sessions that are made afterwards."""
    sys.addaudithook(on_audit_event)
    botocore.handlers.BUILTIN_HANDLERS += [("needs-retry", after_attempt), ("request-created", before_attempt),
                                           ("before-call.fis.StartExperiment", lambda **_: note())]
