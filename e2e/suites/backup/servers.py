"""The name by which e2e/scenarios/store.py imports this part of the harness."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2]))
from lib.servers.object_stores import S3_KEYS, seaweedfs

__all__ = ["S3_KEYS", "seaweedfs"]
