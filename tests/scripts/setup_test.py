"""Which way scripts/setup takes on which system. Small scripts stand in for its tools, so it installs nothing."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from rig import tier

ROOT = Path(__file__).resolve().parent.parent.parent


@tier("gate", "scripts.setup")
class Setup(unittest.TestCase):
    """At first: a bare Debian 12, and a user without sudo."""

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root.chmod(0o777)
        for folder in ("scripts", "cmake"):
            shutil.copytree(ROOT / folder, self.root / folder)
        (self.root / "bin").mkdir()
        for name in ("bash", "cat", "cp", "dirname", "env", "grep", "ln", "mkdir", "mktemp", "mv", "rm", "sed", "sleep",
                     "sort", "touch"):
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        self.tool("uname", "[[ $1 == -s ]] && echo Linux || echo x86_64")
        self.tool("getconf", "echo glibc 2.36")
        self.tool("apt-get", "touch used-apt")

    def tool(self, name, text):
        (self.root / "bin" / name).write_text(f"#!/usr/bin/env bash\n{text}\n")
        (self.root / "bin" / name).chmod(0o755)

    def has(self, name):
        return (self.root / name).exists()

    def run_setup(self, code, *words):
        done = subprocess.run(["scripts/setup", *words], cwd=self.root, env={"PATH": str(self.root / "bin")},
                              user=65534 if os.getuid() == 0 else None, capture_output=True, text=True, timeout=100)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr

    def test_debian_with_sudo_uses_apt(self):
        self.tool("sudo", '"$@"')
        self.run_setup(0)
        self.assertTrue(self.has("used-apt"))

    def test_tools_are_unpacked_without_root_although_the_lists_are_old(self):
        self.tool("dpkg-query", "shift 2; printf 'installed %s\\n' \"$@\"")
        self.tool("dpkg-deb", 'mkdir "$3"')
        self.tool("apt-get", '[[ $* == *Dir::State::lists=* ]] && touch "${*: -1}_1.deb"')
        self.run_setup(0, "tests")
        self.assertTrue(self.has("build/tools/etcd-client"))

    def test_a_dead_source_counts_only_if_a_package_is_not_to_be_had(self):
        self.tool("sudo", '"$@"')
        self.tool("dpkg-deb", 'mkdir -p "$3"')
        for name in ("tar", "find"):
            self.tool(name, "true")
        self.tool("realpath", 'echo "$1"')
        for part in ("", "tests", "rocksdb", "arm64"):
            with self.subTest(part):
                self.tool("apt-get", "echo no such package; exit 100")
                self.assertIn("no such package", self.run_setup(1, part))
                self.tool("apt-get", '[[ $* != *update && $* != "-q download"* ]]')
                self.run_setup(0, part)
                self.tool("dpkg-query", "shift 2; printf 'installed %s\\n' \"$@\"")

    def test_a_system_that_cannot_work_hears_why_and_gets_nothing_installed(self):
        self.assertRegex(self.run_setup(1), "(?s)needs root or sudo.*no micromamba")
        self.tool("sudo", "exit 1")
        self.assertIn("needs root or sudo", self.run_setup(1))
        self.tool("sudo", "touch used-apt")
        self.tool("getconf", "echo glibc 2.35")
        self.assertIn("older than those of Debian 12", self.run_setup(1))
        self.tool("uname", "[[ $1 == -s ]] && echo Linux || echo riscv64")
        self.assertIn("only on x86-64", self.run_setup(1))
        self.tool("uname", "echo Darwin")
        self.assertIn("needs Linux", self.run_setup(1))
        self.assertFalse(self.has("used-apt") or self.has("build"))

    def test_libraries_that_cmake_accepts_are_kept(self):
        self.tool("cmake", "exit 0")
        self.run_setup(0)
        self.assertFalse(self.has("build/conda"))

    def test_the_environment_is_made_until_it_is_whole_and_when_its_file_changes(self):
        self.tool("conda", 'mkdir -p "$5"; exit 1')
        self.assertIn("has failed", self.run_setup(1))
        self.tool("conda", 'mkdir -p "$5"; echo -n + >>calls')
        self.run_setup(0)
        self.run_setup(0)
        self.assertEqual((self.root / "calls").read_text(), "+")
        (self.root / "cmake/environment.yml").write_text("another")
        self.run_setup(0)
        self.assertEqual((self.root / "calls").read_text(), "++")


if __name__ == "__main__":
    unittest.main()
