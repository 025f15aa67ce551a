"""A container's program that commits consecutive numbers to a database in its volumes: volume_writer.py ENGINE JOURNAL.

It appends `opened N TIME` to JOURNAL if it finds the numbers up to N, or else `damaged ...`, and then `committed N TIME` after each commit.
Its volumes are /data and /log. The servers have their write-ahead log in the second one.
"""
import glob
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys
import time

DATA, LOG = pathlib.Path("/data"), pathlib.Path("/log")
USER = 1000  # PostgreSQL refuses to run as root.
AS_USER = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")
PAUSE_S = 0.05  # Between two commits.


def run(*words, **more):
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True, **more).stdout


def set_up_once(create):
    """What an interrupted first start has left is deleted."""
    if not (DATA / "ready").exists():
        for path in (*DATA.iterdir(), *LOG.iterdir()):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        create()
        (DATA / "ready").touch()
        run("sync", "--file-system", DATA, LOG)


def serve(server, client):
    """Start a server, and return a function that sends it one line of SQL and returns one line."""
    process = subprocess.Popen([str(word) for word in server])
    while subprocess.run(client, input="select 1;", text=True, capture_output=True).returncode:
        if process.poll() is not None:
            raise RuntimeError("the server has exited")
        time.sleep(0.05)
    session = subprocess.Popen(client, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def query(text):
        print(text, file=session.stdin, flush=True)
        return [int(word) for word in session.stdout.readline().replace("|", " ").split()]
    return query


def numbers_in(query):
    count, last = query("create table if not exists numbers (n int primary key); select count(*), coalesce(max(n), 0) from numbers;")
    return count, last, lambda n: query(f"insert into numbers values ({n}); select 1;")[0]


def postgres():
    def create():
        for path in (DATA / "pg", LOG / "wal"):
            path.mkdir(0o700)
            os.chown(path, USER, USER)
        run(*AS_USER, f"{POSTGRES}/initdb", "-D", DATA / "pg", "-X", LOG / "wal", "-U", "postgres", "--data-checksums", "--no-sync")

    set_up_once(create)
    (DATA / "pg/postmaster.pid").unlink(missing_ok=True)  # In a new container, its pid may be that of any process.
    return numbers_in(serve([*AS_USER, f"{POSTGRES}/postgres", "-D", DATA / "pg", "-k", "/tmp", "-h", "", "-c", "max_wal_size=32MB",
                             "-c", "shared_buffers=16MB", "-c", "checkpoint_timeout=30s"],
                            [f"{POSTGRES}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "/tmp", "-U", "postgres"]))


def mariadb():
    server = ["mariadbd", "--no-defaults", f"--datadir={DATA}/db", f"--innodb-log-group-home-dir={LOG}", "--innodb-log-file-size=8M", "--user=root"]
    set_up_once(lambda: (DATA / "db/test").mkdir(parents=True) or run(*server, "--bootstrap", input=""))
    return numbers_in(serve([*server, "--socket=/tmp/socket", "--skip-networking", "--skip-grant-tables", "--innodb-buffer-pool-size=16M"],
                            ["mariadb", "--no-defaults", "--socket=/tmp/socket", "-Nn", "test"]))


def sqlite():
    db = sqlite3.connect(DATA / "db", isolation_level=None)
    db.executescript("pragma journal_mode=wal; pragma synchronous=full; create table if not exists numbers (n integer primary key)")
    if db.execute("pragma integrity_check").fetchall() != [("ok",)]:
        raise RuntimeError("the integrity check fails")
    return *db.execute("select count(*), coalesce(max(n), 0) from numbers").fetchone(), lambda n: db.execute("insert into numbers values (?)", (n,))


def git():
    def command(*words, **more):
        return run("git", "-C", DATA / "git", "-c", "core.fsync=all", "-c", "user.name=writer", "-c", "user.email=writer@example.test", *words, **more)

    def commit(n):
        blob = command("hash-object", "-w", "--stdin", input=str(n)).strip()
        command("update-index", "--add", "--cacheinfo", f"100644,{blob},number")
        tree = command("write-tree").strip()  # mktree would not sync it.
        command("update-ref", "HEAD", command("commit-tree", tree, *(["-p", "HEAD"] if n else []), "-m", n).strip())
        run("sync", DATA / "git/refs/heads")

    set_up_once(lambda: (run("git", "init", "-q", "--bare", DATA / "git"), commit(0)))
    for lock in (DATA / "git").rglob("*.lock"):  # As after any crash.
        lock.unlink()
    command("fsck", "--no-dangling")
    return int(command("rev-list", "--count", "HEAD")) - 1, int(command("show", "HEAD:number")), commit


ENGINES = {"postgres": (postgres, f"{POSTGRES}/postgres"), "mariadb": (mariadb, "mariadbd"), "sqlite": (sqlite, "python3"), "git": (git, "git")}


def main(engine, path):
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    with open(path, "a", buffering=1) as journal:
        try:
            count, last, commit = ENGINES[engine][0]()
        except Exception as error:
            count, last = repr(error), None
        if count != last:
            print("damaged", count, last, file=journal)
            sys.exit(1)
        print("opened", last, time.time(), file=journal)
        while True:
            commit(last := last + 1)
            print("committed", last, time.time(), file=journal)
            time.sleep(PAUSE_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
