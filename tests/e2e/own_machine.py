"""Gives a test its own network and /run."""
import ctypes
import os
import subprocess
import traceback

NEW_NETWORK, NEW_MOUNTS, PRIVATE = 0x40000000, 0x20000, 0x40000 | 0x4000


def on_a_machine_of_its_own(run_test):
    """Run run_test() in a child with such a network. If it fails, so does the test, with details on standard error."""
    pid = os.fork()
    if pid == 0:
        code = 1
        try:
            libc = ctypes.CDLL(None, use_errno=True)
            assert libc.unshare(NEW_NETWORK | NEW_MOUNTS) == 0, os.strerror(ctypes.get_errno())
            assert libc.mount(None, b"/", None, PRIVATE, None) == 0, os.strerror(ctypes.get_errno())
            assert libc.mount(b"none", b"/run", b"tmpfs", 0, None) == 0, os.strerror(ctypes.get_errno())
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            run_test()
            code = 0
        except BaseException:  # Whatever the exception, the child exits here.
            traceback.print_exc()
        finally:
            os._exit(code)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0, "see the traceback above"
