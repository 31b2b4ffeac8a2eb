"""Lets a script go on under `isolated`, also if it was started by hand."""
import os
import signal
import subprocess
import sys

from . import ROOT

ISOLATED = ROOT / "tests/runner/isolated"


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


def isolate() -> bool:
    """As enter(). Also drops the user's settings of Holdfast, and lets SIGTERM run the cleanups."""
    is_isolated = enter()
    for name in [name for name in os.environ if name.startswith("HOLDFAST_")]:
        del os.environ[name]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    return is_isolated
