"""A program on a pseudo-terminal of its own, as a person runs it."""
import os
import pty
import select
import subprocess
import termios
import time

from . import PATIENCE_S

CTRL_C, CTRL_D = "\x03", "\x04"


class Terminal:
    def __init__(self, test, *words):
        self.ours, its = pty.openpty()
        self.seen = ""
        # A job in the background of a script inherits an ignored SIGINT.
        self.process = subprocess.Popen(["setsid", "--ctty", "env", "--default-signal=INT", *words], stdin=its,
                                        stdout=its, stderr=its, cwd=test.folder, env=test.environment)
        os.close(its)
        test.addCleanup(os.close, self.ours)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)

    def type(self, keys):
        os.write(self.ours, keys.encode())
        return self

    def read(self):
        """Whether the terminal is still open."""
        try:
            if select.select([self.ours], [], [], 0.1)[0]:
                self.seen += os.read(self.ours, 1 << 16).decode(errors="replace").replace("\r", "")
        except OSError:
            return False
        return True

    def shows(self, text):
        deadline = time.monotonic() + PATIENCE_S
        while text not in self.seen:
            assert self.read() and time.monotonic() < deadline, f"{text!r} is not in: {self.seen}"
        return self

    def exit_code(self):
        """As a shell reports it."""
        deadline = time.monotonic() + PATIENCE_S
        while self.read():
            assert time.monotonic() < deadline, f"it goes on: {self.seen}"
        code = self.process.wait(PATIENCE_S)
        return code if code >= 0 else 128 - code

    def echoes(self):
        return bool(termios.tcgetattr(self.ours)[3] & termios.ECHO)
