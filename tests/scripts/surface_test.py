#!/usr/bin/env python3
"""What the guard of the public surface lets pass."""
import unittest

from rig import ROOT
from rig.surface import broken, excused, of_header

HEADER = (ROOT / "holdfast/client.h").read_text()
CHANGELOG = "# Changelog\n\n## 2.0\n\n- Use `--new` in\n  place of `--old`.\n\n## 1.0\n\n- Drop `--older`.\n"


class Surface(unittest.TestCase):
    def test_a_line_goes_only_with_a_step_in_the_newest_section(self):
        removed = ("flag without a step\nstep: Use `--new` in place of `--old`.\nflag old\n\n"
                   "step: Drop `--older`.\nflag older\nstep: \nflag with an empty step\n")
        self.assertEqual(excused(removed, CHANGELOG), {"flag old"})

    def test_a_command_may_gain_only_optional_arguments(self):
        then = {"command x get", "requires x get KEY", "flag x get --rev"}
        now = {"command x get", "requires x get END", "flag x get --new", "command x new", "requires x new KEY"}
        self.assertEqual(broken(then, now), {"flag x get --rev", "requires x get END"})

    def test_each_change_of_a_public_declaration_shows(self):
        for old, new in (("  kFenced, ", "  kBarred, "), ("    kLease,", "    kLeased,"), ("kPut, kGet", "kSet, kGet"),
                         ("std::string certs", "std::string folder"), ("bool revoke();", "void revoke();"),
                         ("  const WriteOptions& options = {});", "  const WriteOptions& options);"),
                         ("using LeaseId = std::uint64_t", "using LeaseId = int"), ("class Lock {", "class Mutex {")):
            with self.subTest(old):
                self.assertTrue(broken(set(of_header(HEADER)), set(of_header(HEADER.replace(old, new)))))

    def test_comments_bodies_and_private_parts_are_free(self):
        for old, new in (("worker_", "thread_"), ("for people", "for users"), ("{ return id_; }", "{ return {}; }")):
            with self.subTest(old):
                self.assertIn(old, HEADER)
                self.assertEqual(set(of_header(HEADER)), set(of_header(HEADER.replace(old, new))))


if __name__ == "__main__":
    unittest.main()
