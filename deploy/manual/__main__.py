"""Generates the man pages and shell completions of a built `cais` from its --help output.

Usage: python3 deploy/manual [EMULATOR] PROGRAM DIR. DIR gets the files that belong below /usr/share.
"""
import pathlib
import sys

import commands
import completions
import man


def main(program: list[str], share: pathlib.Path) -> None:
    top = commands.read(program)
    version = commands.version(program)
    files = {f"man/man1/{command.page}.1": man.page(command, version) for command in top.walk()}
    files["bash-completion/completions/cais"] = completions.bash(top)
    files["zsh/site-functions/_cais"] = completions.zsh(top)
    files["fish/vendor_completions.d/cais.fish"] = completions.fish(top)
    for name, text in files.items():
        (share / name).parent.mkdir(parents=True, exist_ok=True)
        (share / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(sys.argv[1:-1], pathlib.Path(sys.argv[-1]))
