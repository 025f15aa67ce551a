#!/usr/bin/env python3
"""Container images for tests: one with busybox, as an OCI layout, and a registry on loopback that serves it.

    layout = make_image(tmp_path / "busybox")              # "oci:/.../busybox:latest", as `image` of a container
    with Registry(tmp_path / "registry") as registry:      # or Registry(path, user="u", password="p")
        image = registry.push(layout, "busybox:latest")    # "127.0.0.1:PORT/busybox:latest"

From a shell: container_images.py DIRECTORY creates the layout there and prints its reference.
"""
import contextlib
import gzip
import hashlib
import http.client
import io
import json
import os
import pathlib
import shutil
import signal
import socket
import stat
import subprocess
import sys
import tarfile
import tempfile
import time

HANG_S = 120 * float(os.environ.get("CAIS_PATIENCE", "1"))  # As in harness.py, which would need boto3.
BUSYBOX = "/usr/bin/busybox"
APPLETS = ("sh", "cat", "echo", "env", "httpd", "id", "kill", "ls", "mkdir", "mount", "nc", "ping", "ps", "pwd", "rm",
           "sleep", "stat", "test", "touch", "trap", "true", "false", "wget", "whoami", "wc", "grep", "ip", "hostname",
           "head", "dd", "df", "date", "nslookup")
ETC = {"etc/passwd": "root:x:0:0:root:/root:/bin/sh\nwww:x:1000:1000::/srv:/bin/sh\n",
       "etc/group": "root:x:0:\nwww:x:1000:\n"}
CONFIG = {"Cmd": ["sh"], "Env": ["PATH=/bin"]}


def missing():
    """Return why images cannot be built and served here, or None."""
    for program in (BUSYBOX, "/usr/bin/skopeo", "/usr/bin/docker-registry"):
        if not os.access(program, os.X_OK):
            return f"there is no {program}: deploy/install-deps"
    if b"/ld-linux" in pathlib.Path(BUSYBOX).read_bytes():
        return f"{BUSYBOX} needs libraries, which the images do not have: deploy/install-deps"
    return None


def layer(files=(), links=(), folders=()):
    """A layer: {path: bytes or text}, {path: target of a symbolic link}, and directories."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name in folders:
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode = tarfile.DIRTYPE, 0o1777 if name == "tmp" else 0o755
            tar.addfile(entry)
        for name, content in dict(files).items():
            content = content.encode() if isinstance(content, str) else content
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755 if content[:4] == b"\x7fELF" or content[:2] == b"#!" else 0o644
            tar.addfile(entry, io.BytesIO(content))
        for name, target in dict(links).items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            tar.addfile(entry)
    return out.getvalue()


def busybox_layer():
    busybox = pathlib.Path(BUSYBOX).read_bytes()
    return layer({"bin/busybox": busybox, **ETC}, {f"bin/{name}": "busybox" for name in APPLETS},
                 ("bin", "dev", "etc", "proc", "root", "srv", "sys", "tmp", "var"))


def publish(path):
    """Let every user reach a path in a temporary directory, because workers refuse other images by default."""
    for parent in pathlib.Path(path).resolve().parents:
        if pathlib.Path(tempfile.gettempdir()).resolve() in parent.parents and not parent.stat().st_mode & stat.S_IXOTH:
            parent.chmod(parent.stat().st_mode | stat.S_IXOTH)
    return path


def make_image(path, config=None, layers=(), tag="latest"):
    """An OCI layout of busybox with more layers on top. `config`: members of the image's "config" (Cmd, Env, User ...)."""
    path = pathlib.Path(path)
    blobs = path / "blobs" / "sha256"
    blobs.mkdir(parents=True)

    def blob(media, content):
        digest = hashlib.sha256(content).hexdigest()
        (blobs / digest).write_bytes(content)
        return {"mediaType": f"application/vnd.oci.image.{media}", "digest": f"sha256:{digest}", "size": len(content)}

    tars = (busybox_layer(), *layers)
    zipped = [blob("layer.v1.tar+gzip", gzip.compress(tar, 6, mtime=0)) for tar in tars]
    described = blob("config.v1+json", json.dumps({
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, os.uname().machine), "os": "linux",
        "config": {**CONFIG, **(config or {})},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(tar).hexdigest() for tar in tars]},
    }).encode())
    manifest = blob("manifest.v1+json", json.dumps({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": described, "layers": zipped,
    }).encode())
    manifest["annotations"] = {"org.opencontainers.image.ref.name": tag}
    (path / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    (path / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    return f"oci:{publish(path)}:{tag}"


def make_archive(path, config):
    """Like make_image(), but in Docker's format, as `docker save` writes it."""
    tar = busybox_layer()
    described = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, os.uname().machine), "os": "linux",
                 "config": {**CONFIG, **config}, "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(tar).hexdigest()]}}
    pathlib.Path(path).write_bytes(layer({"layer.tar": tar, "config.json": json.dumps(described),
                                          "manifest.json": json.dumps([{"Config": "config.json", "Layers": ["layer.tar"]}])}))
    return f"docker-archive:{publish(path)}"


def extend_image(base, path, config, tar):
    """An OCI layout with the image of the layout `base`, one more layer, and another `config`."""
    base, path = pathlib.Path(base), pathlib.Path(path)
    blobs = shutil.copytree(base, path, dirs_exist_ok=True) / "blobs" / "sha256"

    def read(blob):
        return json.loads((blobs / blob["digest"].removeprefix("sha256:")).read_text())

    def write(content):
        digest = hashlib.sha256(content).hexdigest()
        (blobs / digest).write_bytes(content)
        return {"digest": f"sha256:{digest}", "size": len(content)}

    index = json.loads((path / "index.json").read_text())
    manifest = read(index["manifests"][0])
    described = read(manifest["config"]) | {"config": config, "history": []}
    manifest["layers"].append({"mediaType": "application/vnd.oci.image.layer.v1.tar", **write(tar)})
    described["rootfs"]["diff_ids"].append(manifest["layers"][-1]["digest"])
    manifest["config"] |= write(json.dumps(described).encode())
    index["manifests"][0] |= write(json.dumps(manifest).encode())
    (path / "index.json").write_text(json.dumps(index))
    return f"oci:{publish(path)}:latest"


def digest_of(layout):
    """Return the digest of an image from make_image(), as ECS reports it."""
    path = pathlib.Path(layout.split(":")[1])
    return json.loads((path / "index.json").read_text())["manifests"][0]["digest"]


def free_port(host):
    with socket.socket() as probe:
        probe.bind((host, 0))
        return probe.getsockname()[1]


class Registry:
    """Debian's docker-registry on loopback: plain HTTP, with a user if one is given. Its files are in `path`."""

    def __init__(self, path, user=None, password=None, host="127.0.0.1", port=None):
        self.path, self.user, self.password, self.host = pathlib.Path(path), user, password, host
        self.address = f"{host}:{port or free_port(host)}"
        self.process = None

    def settings(self):
        chosen = {"version": 0.1, "log": {"level": "warn"}, "http": {"addr": self.address},
                  "storage": {"filesystem": {"rootdirectory": str(self.path / "data")}, "delete": {"enabled": True}}}
        if self.user:
            import crypt  # Python 3.13 lacks it, and few tests need it.
            users = self.path / "users"
            users.write_text(f"{self.user}:{crypt.crypt(self.password, crypt.mksalt(crypt.METHOD_BLOWFISH, rounds=16))}\n")
            chosen["auth"] = {"htpasswd": {"realm": "tests", "path": str(users)}}
        return json.dumps(chosen)  # JSON is YAML.

    def answers(self):
        connection = http.client.HTTPConnection(self.address, timeout=2)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", "/v2/")
            return connection.getresponse().status in (200, 401)
        return False

    def start(self):
        self.path.mkdir(parents=True, exist_ok=True)
        (self.path / "config.yml").write_text(self.settings())
        with open(self.path / "log", "ab") as log:
            self.process = subprocess.Popen(["/usr/bin/docker-registry", "serve", self.path / "config.yml"],
                                            stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        until = time.monotonic() + HANG_S
        while not self.answers():
            if self.process.poll() is not None or time.monotonic() > until:
                self.stop()
                raise AssertionError("no registry: " + (self.path / "log").read_text()[-2000:])
            time.sleep(0.05)

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
        if self.process:
            self.process.wait()
        self.process = None

    def push(self, layout, name):
        """Push an image, and return the reference that containers use for it."""
        login = ["--dest-creds", f"{self.user}:{self.password}"] if self.user else []
        subprocess.run(["/usr/bin/skopeo", "--insecure-policy", "copy", "--quiet", "--dest-tls-verify=false", *login,
                        layout, f"docker://{self.address}/{name}"], check=True, timeout=HANG_S)
        return f"{self.address}/{name}"

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    shutil.rmtree(sys.argv[1], ignore_errors=True)
    print(make_image(pathlib.Path(sys.argv[1]).resolve()))
