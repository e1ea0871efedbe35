"""Runs the tests of this suite on pairs with one node of release 0.5.0: beside_released.py RELEASED_DAEMON"""

import sys
import unittest

import test_decorated
import test_forwarded
import test_inputs

RELEASED = sys.argv.pop(1)


class ForwardedToReleased(test_forwarded.Forwarded):
    primary_program = RELEASED


class ForwardedFromReleased(test_forwarded.Forwarded):
    replica_program = RELEASED


class InputsToReleased(test_inputs.Inputs):
    primary_program = RELEASED


class InputsFromReleased(test_inputs.Inputs):
    replica_program = RELEASED


# A replica of that release obeys the comments of the reads that it runs itself, so this has no twin.
class DecoratedToReleased(test_decorated.Decorated):
    primary_program = RELEASED


unittest.main(verbosity=2)
