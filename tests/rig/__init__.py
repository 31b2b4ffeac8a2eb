"""What the tests in Python share. Each folder that needs this package has a link to it, so `import rig` works there.

- tiers: the mark by which a test says when it runs; discover: how the runner finds the tests.
"""
from pathlib import Path

from .tiers import tier

__all__ = ["PATIENCE_S", "ROOT", "tier"]

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_S = 60  # for what a cluster does by itself, such as an election
