"""The brokers of a test. A `Cluster` is `Standalone`, with a process and a file of settings for each broker, or `Local`, under `millrace local`.

The package `isolated` has brokers in network namespaces."""

from lib.cluster.base import Cluster
from lib.cluster.broker import Broker
from lib.cluster.local import Local, launch, plugin_ports, running, start
from lib.cluster.security import PASSWORD
from lib.cluster.standalone import LISTENERS, Single, Standalone

__all__ = ["LISTENERS", "PASSWORD", "Broker", "Cluster", "Local", "Single", "Standalone", "launch", "plugin_ports", "running", "start"]
