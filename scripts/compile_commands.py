"""Writes build/compile_commands.json, where clangd looks, with a command for each source. scripts/build calls this.

    python3 scripts/compile_commands.py build/PRESET
"""
import json
import os
import re
import shlex
import shutil
import sys
from pathlib import Path


def compile_flags(build: Path) -> dict[Path, tuple[str, ...]]:
    """The flags of each source, for Clang. A unity build names the sources only in the units that include them."""
    flags = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        unit, words = Path(entry["file"]), shlex.split(entry["command"])
        is_unity = unit.parent.name == "Unity"
        for file in re.findall(r'#include "(.*)"', unit.read_text()) if is_unity else [unit]:
            flags[Path(file)] = tuple(word for word in words[1 : words.index("-o")]
                                      if not word.startswith(("-Werror", "--param")))
    return flags


def main(build: Path) -> None:
    compiler = shutil.which(os.environ.get("CXX", "c++")) or "c++"
    entries = [{"directory": str(build), "file": str(file),
                "arguments": [compiler, *flags, "-Wno-unknown-warning-option", "-c", str(file)]}
               for file, flags in compile_flags(build).items()]
    (build.parent / "compile_commands.json").write_text(json.dumps(entries))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
