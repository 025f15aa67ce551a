"""Runs commands of the real aws CLI, each in a fork of a process that has imported it: that is most of a command's time.

This file is both the client, run(), and that process. They exchange lines of JSON.
"""
import functools
import gc
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading


@functools.cache
def server_for(*caller):
    """It ends with this process, which closes its input."""
    return subprocess.Popen(["/usr/bin/python3", "-B", "-P", __file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={})


def run(words, env, timeout):
    """Return the exit status, the output and the error output of `aws WORDS`, run in the caller's network."""
    server = server_for(threading.get_native_id(), os.readlink("/proc/thread-self/ns/net"))
    print(json.dumps([words, env, os.getcwd(), timeout]), file=server.stdin, flush=True)
    return json.loads(server.stdout.readline())


def answer(main, words, env, directory, timeout):
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
        if (child := os.fork()) == 0:
            for number, file in enumerate((open(os.devnull), output, errors)):
                os.dup2(file.fileno(), number)
            os.chdir(directory)
            os.environ.update(env)
            signal.alarm(timeout)
            sys.argv = ["aws", *words]
            status = main()
            sys.stdout.flush()
            os._exit(status)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        output.seek(0)
        errors.seek(0)
        return status, output.read(), errors.read()


def serve():
    gc.disable()
    import awscli.clidriver  # Not in the tests' process, where it would replace botocore with its own.
    for line in sys.stdin:
        print(json.dumps(answer(awscli.clidriver.main, *json.loads(line))), flush=True)


if __name__ == "__main__":
    serve()
