"""What the tests in Python share. Each folder that needs this package has a link to it, so `import rig` works there.

- operated: `Operated`, the base of a test with real members. Begin here.
- processes: starts members, waits for them and ends them. calls: their etcd port and metrics. namespaces: free ports.
- witness: `Rehearsal`, a test of a procedure that clients and `status` watch throughout.
- terminal: a program on a pseudo-terminal.
- released, wire: members with the fixed addresses that the archives of releases have stored.
- stores, moving: a playground and an etcd cluster behind one interface, for tests that compare the two.
- tiers: the mark by which a test says when it runs. discover: how the runner finds the tests.
"""
from pathlib import Path

from .tiers import tier

__all__ = ["PATIENCE_S", "ROOT", "tier"]

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_S = 60  # for what a cluster does by itself, such as an election
