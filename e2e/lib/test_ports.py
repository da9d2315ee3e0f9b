import contextlib
import socket
import subprocess
import sys
import unittest

from lib import ports


class Ports(unittest.TestCase):
    def test_claimed_offsets_share_no_port(self):
        with contextlib.ExitStack() as claims:
            used = [ports.of_offset(claims.enter_context(ports.free_offset(has_plugins=True))) for _ in range(5)]
        self.assertEqual(len(set().union(*used)), sum(map(len, used)))

    def test_an_offset_with_a_bound_port_is_passed_over(self):
        with ports.free_offset() as first:
            self.enterContext(socket.create_server((ports.HOST, ports.LOCAL["PEER"] + first + 2)))
        with ports.free_offset() as second:
            self.assertNotIn(ports.LOCAL["PEER"] + first + 2, ports.of_offset(second, has_plugins=False))

    def test_two_processes_get_different_ports_before_either_binds_one(self):
        with subprocess.Popen([sys.executable, "-B", ports.__file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
            first = int(other.stdout.readline())
            ours = {ports.free_port() for _ in range(ports.POOLS.step)}
        self.assertTrue(ours.isdisjoint(range(first, first + ports.POOLS.step)))
