"""The parts of tests/released/surface that run no program: what texts promise, and which promises may end."""
import re
from collections.abc import Iterator
from typing import Any


def of_header(text: str) -> Iterator[str]:
    """The public declarations of a C++ header in the project's format, without bodies and default values."""
    text = re.sub(r"\s*//.*", "", text)
    text = re.sub(r"([,(])\n {5,}", r"\1 ", text)  # parameters that go on in the next line
    text = re.sub(r"^ private:\n.*?^(?=};)", "", text, flags=re.M | re.S)
    scope = ""
    for line in text.splitlines():
        if found := re.match(r"(?:struct|class|enum class) (?:\[\[\w+\]\] )?(\w+).*\{$", line):
            scope = found[1]
            yield f"library {scope}"
        elif line.startswith("using "):
            yield f"library {line.rstrip(';')}"
        elif line == "};":
            scope = ""
        elif scope and (found := re.match(r" {2,4}(k\w+),$", line)):
            yield f"library {scope}: {found[1]}"
        elif scope and (found := re.match(r"  enum class (\w+).*?\{(.*)", line)):
            yield from (f"library {scope}: {name}" for name in [found[1], *re.findall(r"k\w+", found[2])])
        elif scope and re.match(r"  \w", line):
            is_function = re.match(r"[^={]*(<.*>)?[^={]*\(|.*operator", line)
            head = re.split(r" : | \{(?!\})|;" if is_function else r" = |\{|;", line.strip())[0]
            yield f"library {scope}: {head}"


def of_values(schema: dict[str, Any], path: str = "") -> Iterator[str]:
    """The values of a Helm chart, from its JSON schema."""
    for name, each in schema.get("properties", {}).items():
        yield f"value {path}{name}"
        yield from of_values(each, f"{path}{name}.")


def excused(removed: str, changelog: str) -> set[str]:
    """The lines of the file `removed` whose upgrade step stands in the newest section of the changelog."""
    newest = " ".join(changelog.split("\n## ")[1].split())
    lines, is_told = set(), False
    for line in removed.splitlines():
        if line.startswith("step: "):
            is_told = bool(line[6:].strip()) and " ".join(line[6:].split()) in newest
        elif is_told and line and not line.startswith("#"):
            lines.add(line)
    return lines


def broken(then: set[str], now: set[str]) -> set[str]:
    """The lines that have gone, and the arguments that an old command now requires."""
    gone = {line for line in then - now if not line.startswith("requires ")}
    return gone | {line for line in now - then
                   if line.startswith("requires ") and "command " + line[9:].rpartition(" ")[0] in then}
