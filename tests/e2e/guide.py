"""The commands of the README and the guides, with the output that they show.

A Reader types a whole page. For the other pages, a test that has a command's output anyway passes it to assert_shown().
"""
import contextlib
import dataclasses
import pathlib
import pty
import re
import subprocess

import container_images
import harness
import machines

GUIDES = harness.ROOT / "docs" / "guides"
PAGE = GUIDES / "first-cluster.md"
PAGES = [harness.ROOT / "README.md", *sorted(GUIDES.rglob("*.md"))]
APT_GET = f'#!/bin/sh\nexec ln -s "{harness.CAIS.resolve()}" /usr/local/bin/cais\n'
MIRROR = '[[registry]]\nprefix = "docker.io"\nlocation = "{}"\ninsecure = true\n'
# Each command has a new bash, which restores and saves what an interactive one would keep.
SESSION = """shopt -s expand_aliases; set -o pipefail; cd; source ./.session
trap '{ export -p; set | grep "^[a-z][a-z_]*="; alias -p; echo "cd ${PWD@Q}"; } >~/.session' EXIT
"""


@dataclasses.dataclass
class Step:
    heading: str
    machine: str  # "": the reader's own computer.
    command: str
    shown: list  # The lines of output that the page shows; … stands for anything.

    def typed(self, printed):
        """Return the command, with the page's abbreviations filled in from earlier commands' output."""
        if "…" not in self.command:
            return self.command
        if whole := re.search(pattern(self.command), printed):
            return whole.group()
        return re.sub(r"(CAIS1-\w+-)…", lambda start: re.findall(rf"{start[1]}[-\w]+", printed)[-1], self.command)

    def has(self, cue):
        return any(cue in line for line in (self.command, *self.shown))

    def lacks(self, output):
        """Return the lines that the page shows and that the output does not have in that order."""
        lines = iter(output.splitlines())
        return [shown for shown in map(str.strip, self.shown) if shown != "…" and not any(re.search(pattern(shown), line) for line in lines)]


def pattern(line):
    return ".*".join(map(re.escape, line.split("…")))


def steps(page=PAGE, each=""):
    """A command whose prompt names no machine is for `each`."""
    found, heading, shown = [], "", []
    for line in re.split(r"(?<!\\)\n", page.read_text()):
        if line.startswith("## "):
            heading = line.removeprefix("## ")
        elif prompt := re.fullmatch(r"    (?:(\w)#|\$) (.+)", line, re.S):
            found.append(Step(heading, prompt[1] or "", prompt[2], shown := []))
        elif each and line.startswith("    # "):
            shown = []
            found += [Step(heading, machine, line.removeprefix("    # "), shown) for machine in each]
        elif line.startswith("    "):
            shown.append(line.removeprefix("    "))
        elif line:
            shown = []  # Prose ends the block.
    return found


def assert_shown(cue, output, varying=None):
    """Check that the output has each line that the pages show for a command, in any order and with any spacing.

    `cue` is a piece of the command or of its output. `varying` is a regular expression for values that differ between runs.
    """
    def plain(line):
        return " ".join((re.sub(varying, "#", line) if varying else line).split())

    examples = [(page, step) for page in PAGES for step in steps(page) if step.shown and step.has(cue)]
    assert examples, f"no page shows output with {cue!r}"
    lines = list(map(plain, output.splitlines()))
    for page, step in examples:
        missing = [shown for shown in step.shown if not any(re.fullmatch(pattern(plain(shown)), line) for line in lines)]
        assert not missing, f"{page.name} shows {missing} for `{step.command}`, which prints:\n{output}"


def on_terminal(*words):
    """Return what a command prints on a terminal, as the pages show it. Some commands print older words for scripts."""
    screen, terminal = pty.openpty()
    with open(screen, "rb", buffering=0) as printed:
        with open(terminal, "wb") as stdout:
            subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=stdout, check=True, timeout=harness.HANG_S)
        return printed.read(4096).decode()


def clean_environment():
    """A command prefix. Like a systemd unit, what `cais setup` starts inherits none of these variables."""
    return ["env", "-i", *(f"{name}={value}" for name, value in harness.passed_on().items() if not name.endswith(("LOST_MS", "TIMEOUT_MS")))]


def shell(machine, command, check=True, timeout=harness.HANG_S, **how):
    return machine.run(*clean_environment(), "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/nonexistent", "sh", "-c", command,
                       check=check, timeout=timeout, **how)


def follow(site, steps):
    printed = ""
    for step in steps:
        done = shell(site.machines[step.machine], step.typed(printed))
        assert not step.lacks(done.stdout) and "Warning" not in done.stderr, f"{step.command}\n{done.stdout}{done.stderr}"
        printed += done.stdout


class Terminal:
    """A shell that starts in `home`. `entry` is a prefix for its commands, to run them on a machine or as another user."""

    def __init__(self, home, entry=(), **variables):
        self.entry = entry
        self.variables = {**harness.passed_on(), "HOME": home, "PATH": f"{home}/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                          "AWS_EC2_METADATA_DISABLED": "true", **variables}
        self.home = pathlib.Path(home)
        (self.home / "bin").mkdir(parents=True)
        (self.home / ".session").touch()

    def run(self, command, input=""):
        return machines.run(*self.entry, "env", "-i", *(f"{name}={value}" for name, value in self.variables.items()),
                            "bash", "-c", SESSION + command, check=False, timeout=3 * harness.HANG_S, input=input)


class Reader:
    """Types a page's commands in the terminal that their prompt names. Each must succeed, and print what the page shows.

    `cat FILE` is how a page gives a file, so it creates the file. Commands that begin with one of `polled` only read, and are
    repeated until their output is right.
    """

    def __init__(self, page, terminals, polled=(), each=""):
        self.steps, self.terminals, self.polled, self.printed = steps(GUIDES / page, each), terminals, polled, ""

    def follow(self, until=None):
        """Continue up to this heading, or to the end of the page."""
        count = [step.heading for step in self.steps].index(until) if until else len(self.steps)
        for step in self.steps[:count]:
            self.type(step)
        del self.steps[:count]

    def type(self, step):
        terminal, command, runs = self.terminals[step.machine], step.typed(self.printed), []
        if file := re.fullmatch(r"cat (\S+)", command):
            terminal.run(f"mkdir -p $(dirname {file[1]}) && cat >{file[1]}", input="".join(f"{line}\n" for line in step.shown))

        def succeeds():
            runs.append(terminal.run(command))
            return runs[-1].returncode == 0 and not step.lacks(runs[-1].stdout)
        try:
            assert harness.wait_until("the output on the page", succeeds) if command.startswith(self.polled) else succeeds()
        except AssertionError:
            raise AssertionError(f"{command}\nexit status {runs[-1].returncode}, missing {step.lacks(runs[-1].stdout)}\n"
                                 f"{runs[-1].stdout}{runs[-1].stderr}") from None
        self.printed += runs[-1].stdout


def make_nginx(path):
    """An image that stands in for Docker Hub's nginx. It is a busybox, too."""
    page = container_images.layer({"srv/index.html": "<title>Welcome to nginx!</title>\n"})
    return container_images.make_image(path, {"Cmd": ["httpd", "-f", "-p", "80", "-h", "/srv"]}, [page])


@contextlib.contextmanager
def site(path, names, kind=machines.Machine):
    """New machines without systemd. Their docker.io is `registry`, on the router, and apt-get only installs the binary."""
    with machines.Machines(path) as made:
        for name in names:
            made.machine(name, kind=kind).make_private()
        with container_images.Registry(path / "registry", host="192.168.1.1") as registry:
            made.registry = registry
            registry.push(make_nginx(path / "nginx"), "library/nginx:latest")
            for machine in made.machines.values():
                machine.file("/etc/containers/registries.conf").write_text(MIRROR.format(registry.address))
                machine.file("/usr/local/bin/apt-get").write_text(APT_GET)
                machine.file("/usr/local/bin/apt-get").chmod(0o755)
            yield made
