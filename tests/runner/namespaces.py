"""Lets a script go on under `isolated`, also if it was started by hand."""
import os
import subprocess
import sys
from pathlib import Path

ISOLATED = Path(__file__).resolve().with_name("isolated")


def is_inside(*flags: str) -> bool:
    return {str(os.getpid()), *flags} <= set(os.environ.get("TESTS_ISOLATED", "").split())


def are_allowed(*flags: str) -> bool:
    """Only a trial shows it: Ubuntu 24.04 lets a user make a namespace, and then denies all capabilities in it."""
    if "TESTS_SHARE_PORTS" in os.environ:
        return False
    return subprocess.run([ISOLATED, *flags, "true"], capture_output=True).returncode == 0


def enter(*flags: str) -> bool:
    """Starts this script again in new namespaces, unless it has its own. False: this user cannot make them."""
    if not is_inside(*flags) and are_allowed(*flags):
        os.execv(ISOLATED, [ISOLATED, *flags, sys.executable, *sys.orig_argv[1:]])
    return is_inside(*flags)


def enter_as_root() -> None:
    if not enter("--as-root"):
        sys.exit(f"{sys.argv[0]} needs namespaces, which this user cannot make: run it as root")
