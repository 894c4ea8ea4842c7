#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The site test's judge and report, on made-up histories. The fault strikes at 100, is repaired at 110, and has settled at 115."""
import pathlib
import sys
import unittest
from dataclasses import replace

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3]))
from tests.site import report  # noqa: E402
from tests.site.budgets import BLACKOUT, CALM, COMMAND, DEATH, LENIENT_TAKEOVER_S, LOSSY, ORDERLY, POWER, SERVER, STANDBY  # noqa: E402
from tests.site.history import Absence, Connection, Event, History, Misdelivery, Move, Promise, Removal, Symptom, parse_connections  # noqa: E402
from tests.site.judge import SAMPLE, Judge, Stalls  # noqa: E402


def served(opened, after=0.001, server=1):
    came = opened + after
    return Connection("short", 1024, "ok", server, opened, came, came, came, [(opened, came)], connected=came)


def refused(opened):
    return Connection("short", 1024, "refused", 0, opened, 0, 0, opened)


def broken(opened, heard=99.9, ended=103, kind="chat", result="reset"):
    return Connection(kind, 1024, result, 1, opened, opened, heard, ended, connected=opened)


def unanswered(opened, result, connected=0, kind="short"):
    return Connection(kind, 1024, result, 0, opened, 0, 0, opened + (5 if result == "timeout" else 0.1), connected=connected)


def waiting(*waits, kind="chat"):
    return Connection(kind, 1024, "ok", 1, 1, 1, 200, 200, list(waits), connected=1)


def stall(*waits):
    return waiting(*waits, kind="control")


def move(at):
    return Move(at, "router", "host2")


def history(budget, *connections, **more):
    return History(list(connections), [Event("#1 fault", budget, 100, 100, 110, 115)], **more)


def harms(budget, *connections, **more):
    return [excess.harm for excess in Judge(history(budget, *connections, **more)).excesses()]


class PowerTest(unittest.TestCase):
    def test_only_the_last_milliseconds_may_break(self):
        self.assertEqual(harms(POWER, broken(99.995)), [])
        self.assertEqual(harms(POWER, broken(99.985)), ["broke"])

    def test_age_counts_at_the_last_handshake_before_the_cut(self):
        slow_cut = [Event("#1 fault", POWER, 100, 100.05, 110, 115)]
        self.assertEqual([excess.harm for excess in Judge(History([broken(100.01), served(100.03)], slow_cut)).excesses()], ["broke"])

    def test_no_budget_allows_a_misdelivery(self):
        self.assertEqual(harms(BLACKOUT, misdeliveries=[Misdelivery(101, broken(99))]), ["reached another client"])


class HarmlessEventTest(unittest.TestCase):
    def test_the_event_is_no_excuse(self):
        for budget in (STANDBY, ORDERLY, COMMAND):
            self.assertEqual(harms(budget, served(100.1), waiting((100, 100.7))), [])
            self.assertEqual(harms(budget, refused(100.1)), ["did not open"])
            self.assertEqual(harms(budget, broken(99.5)), ["broke"])
            self.assertEqual(harms(budget, served(100.1, after=1)), ["waited"])

    def test_address_moves_only_in_an_event_of_the_holder(self):
        self.assertEqual(harms(STANDBY, moves=[move(111)]), ["the address moved"])
        self.assertEqual(harms(ORDERLY, moves=[move(111)]), [])
        self.assertEqual(harms(ORDERLY, moves=[move(99), move(116)]), ["the address moved"] * 2)

    def test_address_does_not_bounce(self):
        there_and_back = [move(110), Move(110.1, "router", "host1")]
        self.assertEqual(harms(ORDERLY, moves=there_and_back), ["the address bounced"])
        self.assertEqual(harms(DEATH, moves=there_and_back), ["the address bounced"])
        self.assertEqual(harms(LOSSY, moves=there_and_back), [])
        self.assertEqual(harms(ORDERLY, moves=[move(110), Move(110.1, "server1", "host2"), Move(111, "router", "host1")]), [])

    def test_handover_may_cost_one_syn(self):
        self.assertEqual(harms(ORDERLY, served(105, after=1), moves=[move(105)]), [])
        self.assertEqual(harms(ORDERLY, served(105, after=2), moves=[move(105)]), ["waited"])
        self.assertEqual(harms(ORDERLY, served(107, after=1), moves=[move(105)]), ["waited"])


class OutageTest(unittest.TestCase):
    def test_earlier_outage_slows_the_retransmission(self):
        def late_ones(*waits):
            return [excess.at for excess in Judge(history(DEATH, waiting(*waits))).excesses()]
        self.assertEqual(late_ones((100.1, 107.7)), [100.1])
        self.assertEqual(late_ones((50, 54), (100.1, 107.7)), [50])
        self.assertEqual(late_ones((50, 54), (100.1, 113)), [50, 100.1])
        self.assertEqual(late_ones((50, 54), (102, 107.7)), [50, 102])

    def test_new_connections_after_the_takeover(self):
        self.assertEqual(harms(DEATH, refused(101.4), served(101.4, after=1)), [])
        self.assertEqual(harms(DEATH, refused(101.6)), ["did not open"])
        self.assertEqual(harms(DEATH, served(101.6, after=1)), ["waited"])

    def test_only_young_connections_break(self):
        self.assertEqual(harms(DEATH, broken(98.1)), [])
        self.assertEqual(harms(DEATH, broken(97.9)), ["broke"])

    def test_young_connection_has_no_excuse_before_or_after(self):
        self.assertEqual(harms(DEATH, refused(99)), ["did not open"])
        self.assertEqual(harms(DEATH, waiting((97, 101))), ["waited"])
        self.assertEqual(harms(DEATH, broken(99, heard=110, ended=111)), ["broke"])

    def test_young_connection_may_rest_until_the_old_holder_is_back(self):
        def resting(opened, due):
            return Connection("idle", 1024, "ok", 1, opened, opened, 200, 200, [(due, due + 1.6)])

        self.assertEqual(harms(DEATH, resting(99.9, 109)), [])
        self.assertEqual(harms(DEATH, resting(97.9, 109)), ["waited"])
        self.assertEqual(harms(DEATH, resting(99.9, 116)), ["waited"])

    def test_open_connections_go_on_after_their_backoff(self):
        self.assertEqual(harms(DEATH, waiting((100, 103.2))), [])
        self.assertEqual(harms(DEATH, waiting((100, 106.4))), ["waited"])

    def test_lenience_is_only_for_time(self):
        judge = Judge(history(DEATH, refused(105), broken(97)), LENIENT_TAKEOVER_S)
        self.assertEqual([excess.harm for excess in judge.excesses()], ["broke"])

    def test_lossy_link_delays_until_its_repair(self):
        self.assertEqual(harms(LOSSY, refused(109), waiting((101, 127))), [])
        self.assertEqual(harms(LOSSY, broken(97), refused(112)), ["broke", "did not open"])

    def test_blackout_breaks_all_but_mixes_no_data(self):
        self.assertEqual(harms(BLACKOUT, broken(1)), [])
        self.assertEqual(harms(BLACKOUT, broken(1, result="foreign-data")), ["broke"])

    def test_gap(self):
        judge = Judge(history(DEATH, served(100.5, after=1), served(100.6)))
        self.assertEqual(judge.gap_s(judge.outages[0]), 0.5)


class ServerTest(unittest.TestCase):
    @staticmethod
    def harms(symptom, *connections, resets=False):
        return harms(SERVER, *connections, absences=[Absence(1, symptom, 100, 100, 110, resets)])

    def test_nothing_fails_that_the_server_has_not_accepted(self):
        for symptom in Symptom:
            for result in ("refused", "unreachable", "timeout"):
                self.assertEqual(self.harms(symptom, unanswered(100.01, result)), ["did not open"])

    def test_other_server_is_untouched(self):
        for symptom in Symptom:
            others = [broken(1), broken(1, kind="udp", result="moved"), waiting((104, 105))]
            self.assertEqual(self.harms(symptom, *(replace(each, server=2) for each in others), resets=True), ["broke", "broke", "waited"])

    def test_dead_server_takes_its_connections_along(self):
        self.assertEqual(self.harms(Symptom.REFUSES, broken(1), unanswered(99.99, "reset", connected=100)), [])
        self.assertEqual(self.harms(Symptom.REFUSES, broken(1, heard=98, ended=99), broken(1, result="hung")), ["broke"] * 2)
        self.assertEqual(self.harms(Symptom.REFUSES, broken(110.1, heard=110.1, ended=111)), ["broke"])
        self.assertEqual(self.harms(Symptom.REFUSES, unanswered(101, "reset", connected=101)), ["did not open"])

    def test_refusal_delays_only_the_first_clients(self):
        self.assertEqual(self.harms(Symptom.REFUSES, served(100.1, after=1, server=2)), [])
        self.assertEqual(self.harms(Symptom.REFUSES, served(100.3, after=1, server=2)), ["waited"])

    def test_handshake_leaves_a_silent_server_in_time(self):
        self.assertEqual(self.harms(Symptom.IGNORES, served(105, after=3.4, server=2)), [])
        for late in (served(105, after=3.6, server=2), served(106, after=4.1), served(112, after=1)):
            self.assertEqual(self.harms(Symptom.IGNORES, late), ["waited"])

    def test_silence_resets_only_with_on_down(self):
        self.assertEqual(self.harms(Symptom.IGNORES, waiting((100, 113))), [])
        self.assertEqual(self.harms(Symptom.IGNORES, broken(1)), ["broke"])
        self.assertEqual(self.harms(Symptom.IGNORES, broken(1), resets=True), [])

    def test_hung_server_accepts_at_once_and_answers_later(self):
        accepted = replace(served(107, after=3), connected=107)
        self.assertEqual(self.harms(Symptom.HANGS, accepted, unanswered(101, "timeout", connected=101), waiting((100, 110))), [])
        self.assertEqual(self.harms(Symptom.HANGS, served(109, after=1), waiting((100, 112))), ["waited"] * 2)
        self.assertEqual(self.harms(Symptom.HANGS, broken(1), resets=True), ["broke"])

    def test_udp_flows_fail_until_the_check_does(self):
        self.assertEqual(self.harms(Symptom.REFUSES, unanswered(107, "refused", 107, "call"), broken(1, kind="udp", result="moved")), [])
        self.assertEqual(self.harms(Symptom.REFUSES, unanswered(109, "refused", 109, "call")), ["did not open"])

    def test_failing_servers_control_excuses_nothing(self):
        late = served(101, after=1.2, server=2)
        self.assertEqual(self.harms(Symptom.HANGS, late, stall((100, 110))), ["waited"])
        self.assertEqual(self.harms(Symptom.HANGS, late, replace(stall((101, 102)), server=2)), [])

    def test_only_that_control_may_fail(self):
        control = broken(1, kind="control")
        for failed, is_sound in ((control, True), (replace(control, server=2), False), (replace(control, heard=111, ended=112), False)):
            run = History([served(1), stall(), failed], absences=[Absence(1, Symptom.REFUSES, 100, 100, 110)])
            self.assertEqual(Judge(run).is_sound(), is_sound)


class StallTest(unittest.TestCase):
    def test_stall_of_two_controls_counts_once(self):
        stalls = Stalls([stall((1, 3), (4.5, 5)), stall((2, 4), (9, 10))])
        self.assertEqual([stalls.after(start, 1) for start in (0, 2, 6)], [1, 5.5, 7])

    def test_excuses_only_its_own_time(self):
        self.assertEqual(harms(STANDBY, served(101, after=1.2), stall((101, 102))), [])
        self.assertEqual(harms(STANDBY, served(101, after=2.2), stall((101, 102))), ["waited"])
        self.assertEqual(harms(STANDBY, served(103, after=1.2), stall((101, 102))), ["waited"])

    def test_prolongs_a_takeover(self):
        self.assertEqual(harms(DEATH, refused(102.4), stall((100, 101))), [])

    def test_excuses_no_failure(self):
        self.assertEqual(harms(STANDBY, refused(101), broken(99), stall((100, 105))), ["did not open", "broke"])

    def test_run_needs_traffic_and_its_control(self):
        self.assertTrue(Judge(History([served(1), stall()])).is_sound())
        for connections in ([served(1)], [stall()], [served(1), stall(), broken(1, kind="control")]):
            self.assertFalse(Judge(History(connections)).is_sound())


class CommandTest(unittest.TestCase):
    def test_drained_server_gets_nothing_even_in_an_outage(self):
        promises = [Promise(1, False, 101, 105)]
        self.assertEqual(harms(DEATH, served(100.9), served(102, server=2), served(104.9, after=0.2), promises=promises), [])
        self.assertEqual(harms(DEATH, served(101.1), promises=promises), ["reached server1"])

    def test_enabled_server_gets_something(self):
        promises = [Promise(1, True, 101)]
        others = [served(103, server=2)] * SAMPLE
        self.assertEqual(harms(COMMAND, *others[1:], promises=promises), [])
        self.assertEqual(harms(COMMAND, served(102), *others, promises=promises), [])
        self.assertEqual(harms(COMMAND, *others, served(104), promises=promises), ["server1 stayed unused"])

    def test_only_udp_flows_leave_a_removed_server(self):
        flow = broken(1, kind="udp", result="moved")
        self.assertEqual(harms(COMMAND, flow, removals=[Removal(1, 100)]), [])
        self.assertEqual(harms(COMMAND, flow, removals=[Removal(2, 100), Removal(1, 50, 60), Removal(1, 104)]), ["broke"])
        self.assertEqual(harms(COMMAND, broken(1), removals=[Removal(1, 100)]), ["broke"])

    def test_on_down_resets_exactly_a_removed_servers_connections(self):
        removals = [Removal(1, 100, 110, confirmed=101.5, revoked=105, resets=True)]
        self.assertEqual(harms(COMMAND, broken(1), replace(waiting(), server=2), served(106), removals=removals), [])
        for other in (replace(broken(1), server=2), broken(1, result="closed"), broken(106, heard=107, ended=108)):
            self.assertEqual(harms(COMMAND, other, removals=removals), ["broke"])
        for survivor in (waiting(), broken(1, ended=104)):
            self.assertEqual(harms(COMMAND, survivor, removals=removals), ["stayed with server1"])

    def test_failed_or_brief_removal_need_not_reset(self):
        for removal in (Removal(1, 100, resets=True), Removal(1, 100, confirmed=101, revoked=102, resets=True)):
            self.assertEqual(harms(COMMAND, waiting(), removals=[removal]), [])


class ReportTest(unittest.TestCase):
    def test_harm_between_events(self):
        excess, = Judge(history(DEATH, refused(120))).excesses()
        self.assertEqual(excess.budget, CALM)

    def test_event_inside_another_has_the_budget(self):
        nested = history(STANDBY, broken(90, heard=104.9, ended=106))
        nested.events.append(Event("#2 death", DEATH, 105, 105, 108, 115))
        excess, = Judge(nested).excesses()
        self.assertEqual((excess.budget, len(excess.suspects)), (DEATH, 2))

    def test_names_the_budget_the_event_the_connection_and_the_holder(self):
        connections = parse_connections("wait 7 100.5 102\nend 7 chat 4242 reset 2 95 95.1 102 103 95.05\n")
        text = "\n".join(report.lines(Judge(history(STANDBY, *connections, moves=[move(101)])), origin=90))
        for part in ('budget "standby"', "after #1 fault", "chat from port 4242", "waited 1.50 s", "reset at 13.00", "to host2: router at 11.00"):
            self.assertIn(part, text)


if __name__ == "__main__":
    unittest.main()
