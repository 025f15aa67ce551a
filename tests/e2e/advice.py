"""Runs the command that a message advises, as it is printed. tests/lint/advice_cues.py requires that for every message."""
import os
import pty
import re
import shlex
import subprocess
import sys

import aws_cli
import harness

sys.path.append(str(harness.ROOT / "tests/lint"))
import advice_cues

CONVERSION = re.compile(r"%(?:\d\$)?[\d.*]*(?:ll|l|z)?[sdu]")
SYSTEM_PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def pattern_of(text):
    """Match what a piece of a format string prints. The CLI may add flags before a closing backtick, "--" or a final --worker."""
    return ".*?".join(re.escape(part).replace(r"\ \-\-worker`", ".* --worker`").replace("`", "[^`\n]*`").replace(r"\ \-\-\ ", ".* -- ")
                      for part in CONVERSION.split(text))


def find_command(cue, screen, naming):
    """Return the first command on the screen that has this cue and contains `naming`, or None."""
    at = advice_cues.START.search(cue).start()
    pattern = re.sub(r"^\.\*\?", r"\\w+", pattern_of(cue[at:]))  # A conversion at the start is a part of the program's name.
    for start in re.finditer(rf"\b(?={pattern})", screen):
        command = advice_cues.command_at(screen, start.start())
        line = screen[:start.start()].split("\n")[-1 - cue[:at].count("\n"):]
        if naming in command and re.search(pattern_of(cue[:at]) + r"\Z", "\n".join(line)):
            return command
    return None


class Terminal:
    """An operator's shell. It finds no cluster or lab by default, so that advice works only if it says where to act.

    `directory` is the --dir of cais(), and `endpoint` the --endpoint-url of every `aws`. The shell of a `machine` has that
    machine's defaults.
    """

    def __init__(self, directory=None, endpoint=None, machine=None, cwd=None, **variables):
        self.directory, self.endpoint, self.cwd = directory, endpoint, cwd
        self.aws_keys = {"AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab"}
        self.entry = machine.entry() if machine else []
        own = {"PATH": SYSTEM_PATH} if machine else {
            "PATH": f"{harness.CAIS.parent}:{os.environ['PATH']}", "CAIS_DIR": "/nonexistent", "CAIS_CONFIG": os.devnull}
        self.variables = {**harness.passed_on(), "HOME": "/nonexistent", **own, **variables}
        self.show("")

    # ---- what is on the screen

    def type(self, command, succeeds=False):
        """Run a command, and keep its output on the screen. Most advice comes with an error, hence the default."""
        return self.show(self.run(command, succeeds))

    def cais(self, words, succeeds=False):
        return self.type(f"cais {words} --dir {shlex.quote(str(self.directory))}", succeeds)

    def watch(self, words):
        """Like cais(), but follow() repeats the command until it gives the advice. Its exit status does not count."""
        self.show("", refresh=lambda: self.run(f"cais {words} --dir {shlex.quote(str(self.directory))}", None))

    def read(self, message):
        """Watch what a function returns from the API or a log. That cannot know how an operator reaches the cluster."""
        self.show("", refresh=message, CAIS_DIR=str(self.directory))

    def show(self, screen, refresh=None, **defaults):
        self.screen, self.refresh, self.defaults = screen, refresh, defaults
        return screen

    # ---- running

    def follow(self, cue, more="", naming="", succeeds=True, on=None, **placeholders):
        """Run the advised command, here or `on` another terminal, and return its output. The screen stays as it is.

        `cue` is a piece of the message's format string that includes the start of the command. `naming` chooses among several
        such commands. `more` has the arguments that the message leaves to the reader, and `placeholders` replace words in capitals.
        """
        def refreshed():
            self.screen = self.refresh() or ""
            return find_command(cue, self.screen, naming)
        try:
            command = find_command(cue, self.screen, naming) or (self.refresh and harness.wait_until("the advice is given", refreshed))
            assert command
        except AssertionError as error:
            raise AssertionError(f"{cue!r} is not in:\n{self.screen}") from error
        for name, value in placeholders.items():
            command, count = re.subn(rf"\b{name}\b", shlex.quote(str(value)), command)
            assert count, f"{name} is not in: {command}"
        return (on or self).run(f"{command} {more}", succeeds, **self.defaults)

    def run(self, command, succeeds=True, **variables):
        """Return a command's output and errors. With `succeeds` None, any exit status will do."""
        status, output = self.run_aws(command) if command.startswith("aws ") else self.run_in_shell(command, variables)
        assert succeeds in (None, status == 0), f"{command}\nexit status {status}\n{output}"
        return output

    def run_in_shell(self, command, variables):
        """The operator answers a question with yes."""
        keyboard, terminal = pty.openpty()
        with open(keyboard, "wb", buffering=0) as keys, open(terminal) as stdin:
            keys.write(b"y\n")
            done = subprocess.run([*self.entry, "env", "-i", *(f"{name}={value}" for name, value in {**self.variables, **variables}.items()),
                                   "sh", "-c", command], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  cwd=self.cwd, timeout=harness.HANG_S)
        return done.returncode, done.stdout

    def run_aws(self, command):
        assert self.endpoint, "without an endpoint, the aws CLI would call AWS"
        status, output, errors = aws_cli.run(["--endpoint-url", self.endpoint, *shlex.split(command)[1:]], timeout=harness.HANG_S, env={
            **self.aws_keys, "AWS_DEFAULT_REGION": harness.REGION, "AWS_PAGER": "",
            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_EC2_METADATA_DISABLED": "true"})
        return status, output + errors
