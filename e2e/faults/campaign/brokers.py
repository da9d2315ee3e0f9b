"""The name under which the scripts of e2e/released import these."""

from lib.cluster.isolated import Brokers, Failure, wait_for

__all__ = ["Brokers", "Failure", "wait_for"]
