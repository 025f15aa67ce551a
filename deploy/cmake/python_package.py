"""Pack server/lab/python/cais_lab as a wheel, and unpack that where Debian's Python looks under a prefix.

Usage: python_package.py VERSION PREFIX WHEEL_DIR ROOT

ROOT stands for PREFIX. The wheel is written directly, so that installing needs no setuptools.
"""
import base64
import hashlib
import re
import sys
import zipfile
from pathlib import Path

SOURCE = Path(__file__).parents[2] / "server/lab/python/cais_lab"
METADATA = """Metadata-Version: 2.1
Name: cais-lab
Version: {}
Summary: A Cais lab as a pytest fixture
Requires-Python: >=3.9
"""
WHEEL = "Wheel-Version: 1.0\nGenerator: cais\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def python_version(text: str) -> str:
    """Convert "cais 0.3.0~20261226022706+g74f5a66" to "0.3.0.dev20261226022706"."""
    release, time = re.findall(r"(\d+\.\d+\.\d+)(?:~(\d+))?", text)[0]
    return f"{release}.dev{time}" if time else str(release)


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def contents(version: str) -> dict[str, bytes]:
    info = f"cais_lab-{version}.dist-info"
    files = {f"cais_lab/{path.name}": path.read_bytes()
             for path in [*sorted(SOURCE.glob("*.py")), SOURCE / "py.typed"]}
    files[f"{info}/METADATA"] = METADATA.format(version).encode()
    files[f"{info}/WHEEL"] = WHEEL.encode()
    files[f"{info}/entry_points.txt"] = b"[pytest11]\ncais_lab = cais_lab.plugin\n"
    record = "".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n"
    return {**files, f"{info}/RECORD": record.encode()}


def main(cais_version: str, prefix: str, wheel_dir: str, root: str) -> None:
    version = python_version(cais_version)
    python = "python3" if Path(prefix) == Path("/usr") else f"python3.{sys.version_info.minor}"
    Path(wheel_dir).mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(f"{wheel_dir}/cais_lab-{version}-py3-none-any.whl", "w") as wheel:
        for name, content in contents(version).items():
            wheel.writestr(zipfile.ZipInfo(name), content)  # With a fixed date.
        wheel.extractall(f"{root}/lib/{python}/dist-packages")


if __name__ == "__main__":
    main(*sys.argv[1:])
