"""An SFTP server, for an off-site place that is a remote of rclone."""
import contextlib
import subprocess

import harness
from harness import wait_until


@contextlib.contextmanager
def server(served, keys, name, host, port):
    """Serve a directory, and yield the process. The directory `keys` gets a rclone.conf with the remote `name`, and its files."""
    for key in ("host", "client"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keys / key], check=True)
    (keys / "known_hosts").write_text(f"[{host}]:{port} {(keys / 'host.pub').read_text()}")
    (keys / "rclone.conf").write_text(
        f"[{name}]\ntype = sftp\nhost = {host}\nport = {port}\nuser = cais\nkey_file = {keys}/client\n"
        f"known_hosts_file = {keys}/known_hosts\nshell_type = none\n")
    with open(keys / "sftp.log", "wb") as log:
        child = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "rclone", "serve", "sftp", served, "--addr", f"{host}:{port}", "--config", "",
             "--key", keys / "host", "--authorized-keys", keys / "client.pub", "--dir-cache-time", "0s"],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        wait_until("it listens", lambda: "listening on" in (keys / "sftp.log").read_text())
        yield child
    finally:
        child.kill()
        child.wait(harness.HANG_S)


def without_known_hosts(config):
    return config.replace("known_hosts_file", "# known_hosts_file")
