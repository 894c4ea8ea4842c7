#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Static mode's scenes for servers, against a cluster of balancers."""
import unittest

import both_roles_test
import check_ways_test
import flow_ends_test
import offers_test
from failover import Ecmp, Pair
from real_servers import Changes, Forwarding, Restarts


class ForwardDrTest(Forwarding, Changes, unittest.TestCase):
    in_cluster, forward = True, "dr"


class ForwardFullnatTest(Forwarding, Restarts, unittest.TestCase):
    in_cluster, forward = True, "fullnat"


class ForwardLocalTest(Forwarding, Changes, unittest.TestCase):
    in_cluster, forward = True, "local"


class ForwardNatTest(Forwarding, Changes, unittest.TestCase):
    in_cluster, forward = True, "nat"


class PairTest(Pair, unittest.TestCase):
    mode, managers = "tc", 1
    # It changes only the holder's file. In a cluster, apply fails while a node that forwards lacks the change.
    test_server_stays_with_a_standby_whose_copies_are_stale = None


class EcmpTest(Ecmp, unittest.TestCase):
    mode, managers = "tc", 3


class BothRolesTest(both_roles_test.BothRolesTest):
    mode, managers = "tc", 1


class CheckWaysTest(check_ways_test.CheckWaysTest):
    mode, managers = "tc", 1


class FlowEndsTest(flow_ends_test.FlowEndsTest):
    mode, managers = "tc", 1


class OffersTest(offers_test.OffersTest):
    mode, managers = "tc", 1


if __name__ == "__main__":
    unittest.main()
