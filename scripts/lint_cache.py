"""Remembers for scripts/lint what has passed. A key is a digest of all that a verdict depends on."""
import functools
import hashlib
import os
import re
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include(?:_next)?[ \t]*["<]([^">\n]+)', re.MULTILINE)


@functools.cache
def digest_of(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest() if file.is_file() else ""


class Cache:
    """An empty file for each key. Keys do not depend on where the checkout is."""

    def __init__(self, root: Path, always: list[Path]) -> None:
        self.root, self.always = root, always
        self.folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "holdfast/lint"
        self.began_ns = time.time_ns()
        self.files: dict[str, list[Path]] = {}  # by key

    def key(self, words: Iterable[str], files: Iterable[Path]) -> str:
        inputs = [*self.always, *files]
        lines = [*words, *sorted(f"{digest_of(file)} {file}" for file in inputs)]
        key = hashlib.sha256("\0".join(lines).replace(str(self.root), "").encode()).hexdigest()
        self.files[key] = inputs
        return key

    def has(self, key: str) -> bool:
        return os.path.exists(self.folder / key)

    def add(self, key: str) -> None:
        """Does nothing if a file has changed meanwhile: the linter may have seen another text than the key has."""
        for file in filter(digest_of, self.files[key]):
            if not file.exists() or file.stat().st_ctime_ns > self.began_ns:
                return
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / key).touch()
        except OSError as error:
            print(f"lint: cannot remember what has passed: {error}; set XDG_CACHE_HOME to another folder")


class Includes:
    """Finds the headers that a file may include. It takes every #if and every folder, so it may find too many."""

    def __init__(self) -> None:
        patterns = "include", "include/*-linux-*", "include/c++/*", "include/*-linux-*/c++/*", "local/include"
        self.system = [folder for pattern in patterns for folder in Path("/usr").glob(pattern)]
        self.direct: dict[tuple[Path, tuple[Path, ...]], list[Path]] = {}

    def of(self, file: Path, flags: Sequence[str]) -> set[Path]:
        """With the file itself."""
        folders = (*(Path(flag.removeprefix("-I")) for before, flag in zip(["", *flags], flags, strict=False)
                     if flag.startswith("-I") or before == "-isystem"), *self.system)
        found, left = {file}, [file]
        while left:
            for header in self.included_by(left.pop(), folders):
                if header not in found:
                    found.add(header)
                    left.append(header)
        return found

    def included_by(self, file: Path, folders: tuple[Path, ...]) -> list[Path]:
        if (file, folders) not in self.direct:
            places = (os.path.join(folder, name) for name in names_in(file) for folder in (file.parent, *folders))
            self.direct[file, folders] = [header for header in map(file_at, places) if header]
        return self.direct[file, folders]


@functools.cache
def names_in(file: Path) -> list[str]:
    return [os.fsdecode(name) for name in INCLUDE.findall(file.read_bytes())]


@functools.cache
def file_at(place: str) -> Path | None:
    return Path(place).resolve() if os.path.isfile(place) else None
