#!/usr/bin/env python3
"""Generate the C code of the schema with protoc-c, in a form that compiles faster.

Usage: deploy/cmake/schema.py PROTOC OUTPUT_DIR ARGUMENT...

protoc-c writes five wrapper functions and a closure type for each of about 1,900 messages, and few are used. This
replaces the wrappers by macros of the same names (proto/codec/schema_calls.h) and drops the closure types. Output that
does not have the expected form is left as it is. An unchanged file keeps its time, so its users are not rebuilt.

A header's text goes to NAME.pb-c.inc, and NAME.pb-c.h only includes that. gcc does not keep include guards in a
precompiled header, so it would otherwise read a megabyte again for each source file, just to skip it.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

WRAPPERS = ("get_packed_size", "pack", "pack_to_buffer", "unpack", "free_unpacked")
NAME = rf"(?P<message>\w+)__(?P<wrapper>{'|'.join(WRAPPERS)})"
SIGNATURE = rf"^(?:size_t|void|\w+ \*)\s+{NAME}\s+\([^()]*\)"
DECLARATION = re.compile(SIGNATURE + r";\n", re.M)
DEFINITION = re.compile(SIGNATURE + r"\n\{\n.*?^\}\n", re.M | re.S)
INIT = re.compile(r"^void\s+(\w+)__init\s+\((\w+)\s+\*message\);", re.M)
CLOSURE = re.compile(r"^typedef void \(\*\w+_Closure\)\s+\([^()]*\);\n", re.M)
LIBRARY = "#include <protobuf-c/protobuf-c.h>\n"


def shorten(header: str, source: str) -> tuple[str, str]:
    """Return the header and the source of one .proto file, without the wrapper functions."""
    types = dict(INIT.findall(header))
    declared = set(DECLARATION.findall(header))
    if LIBRARY not in header or declared != set(DEFINITION.findall(source)) or any(m not in types for m, _ in declared):
        return header, source

    def macro(found: re.Match[str]) -> str:
        message, wrapper = found["message"], found["wrapper"]
        return f"#define {message}__{wrapper}(...) SCHEMA_{wrapper.upper()}({types[message]}, &{message}__descriptor, __VA_ARGS__)\n"

    header = DECLARATION.sub(macro, header).replace(LIBRARY, LIBRARY + '#include "proto/codec/schema_calls.h"\n', 1)
    if "ProtobufCService " not in header:  # Only services use the closure types.
        header = CLOSURE.sub("", header)
    return header, DEFINITION.sub("", source)


def include_once(name: str) -> str:
    guard = re.sub(r"\W", "_", name).upper()
    return f'#ifndef {guard}\n#define {guard}\n#include "{name}"\n#endif\n'


def write_if_changed(path: pathlib.Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def main(protoc: str, output: str, *arguments: str) -> int:
    folder = pathlib.Path(output)
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as generated:
        if subprocess.run([protoc, f"--c_out={generated}", *arguments], check=False).returncode:
            return 1
        for header in pathlib.Path(generated).glob("*.h"):
            body, source = header.with_suffix(".inc"), header.with_suffix(".c")
            for path, text in zip((body, source), shorten(header.read_text(), source.read_text())):
                write_if_changed(folder / path.name, text)
            write_if_changed(folder / header.name, include_once(body.name))
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
