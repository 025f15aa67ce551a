"""Searches what a lab has stored on the machine's own file system, including its disk images."""
import contextlib
import os
import pathlib
import subprocess


def can_encrypt():
    return os.geteuid() == 0 and os.access("/dev/loop-control", os.W_OK) and os.path.exists("/sys/fs/ext4/features/encryption")


def contains(path, text):
    """Search a file, skipping its holes."""
    with contextlib.suppress(OSError), open(path, "rb", buffering=0) as file:  # It is gone, or has no more data.
        end = 0
        while True:
            start = os.lseek(file.fileno(), end, os.SEEK_DATA)
            end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
            if text.encode() in os.pread(file.fileno(), end - start, start):
                return True
    return False


def files_with(text, *tops):
    """Return the files below these paths that contain the text. Mounts are not entered."""
    names = subprocess.run(["find", *tops, "-xdev", "-type", "f", "-print0"], stdout=subprocess.PIPE, text=True, check=False).stdout.split("\0")[:-1]
    return [pathlib.Path(name) for name in names if contains(name, text)]
