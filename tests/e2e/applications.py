#!/usr/bin/python3 -B
"""Images of six popular applications that behave as the official ones do, from Debian's packages and the scripts in second_day/entry.

From a shell: applications.py DIRECTORY builds the layer that they share there, unless it is up to date. That needs Debian's mirror.
"""
import os
import pathlib
import shutil
import subprocess
import sys

import container_images
import harness

SOURCES = pathlib.Path(__file__).resolve().parent / "second_day"
BASE = pathlib.Path(os.environ.get("E2E_APPLICATIONS", harness.ROOT / "build" / "applications"))
REPOSITORY = "library/applications"  # With a tag for each application, so that the shared layer is pushed once.
PATH = "PATH=/usr/lib/rabbitmq/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
CONFIGS = {
    "postgres": {"Cmd": ["postgres"], "Env": ["PGDATA=/var/lib/postgresql/data"], "Volumes": {"/var/lib/postgresql/data": {}},
                 "StopSignal": "SIGINT"},
    "mariadb": {"Cmd": ["mariadbd"], "Volumes": {"/var/lib/mysql": {}}},
    "rabbitmq": {"Cmd": ["rabbitmq-server"], "Env": ["HOME=/var/lib/rabbitmq", "RABBITMQ_LOG_BASE=/tmp", "LANG=C.UTF-8"],
                 "Volumes": {"/var/lib/rabbitmq": {}}},
    "redis": {"Cmd": ["redis-server"], "WorkingDir": "/data", "Volumes": {"/data": {}}},
    "wordpress": {"Cmd": ["apache2", "-DFOREGROUND"], "WorkingDir": "/var/www/html", "Volumes": {"/var/www/html": {}}, "StopSignal": "SIGWINCH"},
    "nginx": {"Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT"},
}
ENTRY = "usr/local/bin/docker-entrypoint.sh"


def missing():
    """Return why the applications cannot run here, or None."""
    return harness.no_containers() or (None if (BASE / "index.json").exists() else f"no image: {__file__} {BASE}")


def own_files(name):
    return {ENTRY: (SOURCES / "entry" / name).read_text()}


def push(registry, version):
    """Point each application's tag to an image whose file /version has this number."""
    layout = registry.path / "layout"
    for name, config in CONFIGS.items():
        config = {**config, "Entrypoint": [f"/{ENTRY}"], "Env": [PATH, *config.get("Env", ())]}
        layer = container_images.layer({**own_files(name), "version": f"{version}\n"})
        registry.push(container_images.extend_image(BASE, layout, config, layer), f"{REPOSITORY}:{name}")
    shutil.rmtree(layout)


def make_base(path):
    index, script = path / "index.json", SOURCES / "make-image"
    if not index.exists() or script.stat().st_mtime > index.stat().st_mtime:
        shutil.rmtree(path / "blobs", ignore_errors=True)
        index.unlink(missing_ok=True)
        subprocess.run([script, path], check=True, timeout=5 * harness.HANG_S)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    make_base(pathlib.Path(sys.argv[1]))
