"""Only a lost connection between the consumer's broker and the home puts acknowledgements in doubt."""

import pathlib
import tempfile
import unittest

from links import Doubts, LostConnections

LOST = "2026-12-30T02:07:03.999962Z  INFO broker::peer::link: connection lost peer={} error=no sign of life\n"


class DoubtsTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.log = pathlib.Path(directory.name, "broker.log")
        self.log.write_text(LOST.format(1))
        self.doubts = Doubts([LostConnections(self.log, 1)], prefetch=20)

    def logged(self, text, last_tag):
        with self.log.open("a") as log:
            log.write(text)
        self.doubts.check_link(last_tag)

    def test_an_earlier_loss_and_other_peers_excuse_nothing(self):
        self.logged(LOST.format(2) + LOST.format(10), last_tag=5)
        self.assertFalse(self.doubts.covers(1))

    def test_a_loss_excuses_one_more_prefetch(self):
        self.logged(LOST.format(1), last_tag=5)
        self.logged("", last_tag=30)
        self.assertEqual([self.doubts.covers(tag) for tag in (5, 25, 26)], [True, True, False])

    def test_a_line_that_is_written_in_two_parts_counts(self):
        line = LOST.format(1)
        self.logged(line[:60], last_tag=5)
        self.logged(line[60:], last_tag=5)
        self.assertTrue(self.doubts.covers(5))


if __name__ == "__main__":
    unittest.main()
