"""The name by which e2e/scenarios/store.py imports this part of the harness."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2]))
from lib.servers.proxy import FAULTS, Proxy

__all__ = ["FAULTS", "Proxy"]
