import unittest
from unittest.mock import Mock

from lib.api import Refused
from lib.wait import eventually, until


class Wait(unittest.TestCase):
    def test_the_first_true_result_is_returned(self):
        self.assertEqual(until("a result", Mock(side_effect=[None, [], "found", "later"])), "found")

    def test_only_a_named_error_is_tried_again(self):
        self.assertEqual(eventually(Mock(side_effect=[AssertionError(), ConnectionError(), Refused(503), "found"])), "found")
        with self.assertRaises(ConnectionError):
            until("a result", Mock(side_effect=[ConnectionError(), "found"]))

    def test_a_failure_names_the_condition_and_the_last_error(self):
        with self.assertRaisesRegex(AssertionError, "in vain for a leader: Refused.503"):
            until("a leader", Mock(side_effect=Refused(503)), 0, (Refused,))
