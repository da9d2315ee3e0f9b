"""Brokers whose network, disks, clocks and DNS can fail. Needs root, gcc, iproute2 and nftables."""

from lib.cluster.isolated.brokers import AMQP, MQTT, PASSWORD, PEER, SCRUB_S, START_S, STOMP, USER, Brokers, Failure, run, wait_for
from lib.cluster.isolated.environment import host

__all__ = ["AMQP", "MQTT", "PASSWORD", "PEER", "SCRUB_S", "START_S", "STOMP", "USER", "Brokers", "Failure", "host", "run", "wait_for"]
