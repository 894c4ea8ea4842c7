#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
import_test.py FAIRLEAD FAIRLEADD: `fairlead import` as people run it.

The samples are the fuzzer's corpus. expected/NAME.txt has the messages and the mesh file of each; FL_UPDATE=1 rewrites them.
"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
SAMPLES = HERE.parents[2] / "fuzz/corpus/import"
FAIRLEAD, DAEMON = map(os.path.abspath, sys.argv[1:3])
# --check looks at the machine's routes, so it gets a network of its own.
DIRECTOR = """
ip link set lo up; ip link add eth0 up type veth peer name switch; ip link set switch up
ip address add 10.2.0.254/16 dev eth0; ip route add default via 10.2.0.253
ip address add 2001:db8:2::254/64 dev eth0 nodad
exec "$0" --static "$1" --check
"""
SERVICE = "virtual_server 192.0.2.10 80 {\nprotocol TCP\n%s\n}\n"


def run(kind, path="-", text=b"", cwd=None, **options):
    words = [FAIRLEAD, "import", kind, *(["--config-id=main"] if kind == "keepalived" else []), path]
    done = subprocess.run(words, input=text.encode() if isinstance(text, str) else text, cwd=cwd, timeout=120,
                          **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options})
    return done.returncode, (done.stdout or b"").decode(), done.stderr.decode()


def kind_of(path):
    return "ipvsadm" if path.suffix == ".rules" else "keepalived"


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def backends(self, *arguments, **options):
        status, out, said = run(*arguments, **options)
        self.assertEqual(status, 0, said)
        return json.loads(out)["services"][0]["backends"]

    def assert_refused(self, message, *arguments, **options):
        status, out, said = run(*arguments, **options)
        self.assertEqual((status, out), (1, ""))
        self.assertIn(message, said)
        return said


class SamplesTest(Case):
    def test_each_gives_what_is_expected_and_the_daemon_takes_it(self):
        self.assertEqual({path.name for path in SAMPLES.iterdir()}, {path.stem for path in (HERE / "expected").iterdir()})
        for path in SAMPLES.iterdir():
            with self.subTest(path.name):
                status, out, said = run(kind_of(path), path.name, cwd=SAMPLES)
                expected = HERE / "expected" / f"{path.name}.txt"
                if os.environ.get("FL_UPDATE"):
                    expected.write_text(said + out)
                self.assertEqual(said + out, expected.read_text())
                self.assertEqual(status, path.stem == "refused")
                if out and os.geteuid() == 0:
                    (self.folder / "mesh.json").write_text(out)
                    subprocess.run(["unshare", "-n", "sh", "-ec", DIRECTOR, DAEMON, self.folder / "mesh.json"], check=True)

    def test_editors_change_neither_the_result_nor_the_line_numbers(self):
        for path in (SAMPLES / "typed.rules", SAMPLES / "web.conf", SAMPLES / "generated.conf", SAMPLES / "ipv6.rules"):
            text = path.read_text()
            plain = run(kind_of(path), text=text)
            for name, saved in {"CRLF": text.replace("\n", "\r\n"), "CR": text.replace("\n", "\r"),
                                "CR CR LF": text.replace("\n", "\r\r\n"), "BOM": "\ufeff" + text,
                                "UTF-16": text.encode("utf-16"), "tabs": text.replace(" ", "\t"),
                                "no-break spaces": text.replace(" ", "\xa0"), "no last line end": text.rstrip(),
                                "Latin-1 comment": text.encode() + b"# caf\xe9"}.items():
                with self.subTest(path.name, saved=name):
                    self.assertEqual(run(kind_of(path), text=saved), plain)


class MistakesTest(Case):
    def test_a_file_of_another_kind_gets_one_error(self):
        listing = "IP Virtual Server version 1.2.1 (size=4096)\nProt LocalAddress:Port Scheduler Flags\nTCP  192.0.2.10:80 rr\n"
        for kind, text, cure in (("ipvsadm", listing, "ipvsadm -S -n"), ("keepalived", listing, "ipvsadm -S -n"),
                                 ("ipvsadm", (SAMPLES / "web.conf").read_text(), "import keepalived"),
                                 ("keepalived", (SAMPLES / "saved.rules").read_text(), "import ipvsadm"),
                                 ("ipvsadm", b"\x7fELF\0", "not a text file"), ("ipvsadm", "# none\n", "nothing to import")):
            with self.subTest(cure):
                self.assertEqual(self.assert_refused(cure, kind, text=text).count("\n"), 1)

    def test_families_must_agree(self):
        six = "virtual_server 2001:db8::10 80 {\nprotocol TCP\n%s\n}\n"
        for kind, text, message in (
                ("ipvsadm", "-A -t [2001:db8::10]:80\n-a -t [2001:db8::10]:80 -r 10.2.0.1 -m", ":2: error: nat and dr take only"),
                ("ipvsadm", "-A -t [2001:db8::10]:80 -p -M 255.255.255.0", "use a number from 1 to 128"),
                ("ipvsadm", "-A -t 192.0.2.10:80 -p -M 64", "is not the netmask"),
                ("ipvsadm", "-A -t [2001:db8::10:80", "as [2001:db8::10]:80"),
                ("ipvsadm", "-A -t [2001:db8::10]:80\n-A -t [2001:DB8:0::10]:80", "[2001:db8::10]:80/tcp is already defined"),
                ("ipvsadm", "-A -t [fe80::10]:80", "link-local"),
                ("keepalived", six % "ip_family inet", ":3: error: ip_family inet contradicts"),
                ("keepalived", SERVICE % "ip_family inet6", ":3: error: ip_family inet6 contradicts"),
                ("keepalived", SERVICE % "persistence_granularity 64", "is not the netmask"),
                ("keepalived", six % "lb_kind DR\nreal_server 10.2.0.1 {}", ":4: error: nat and dr take only"),
                ("keepalived", "virtual_server_group g {\n10.0.0.1-2001:db8::1 80\n}", "mixes IPv4 and IPv6"),
                ("keepalived", "virtual_server_group g {\n2001:db8::1-10000 80\n}", "four hex digits")):
            with self.subTest(text):
                self.assert_refused(message, kind, text=text)

    def test_a_missing_file_and_a_full_disk_fail(self):
        self.assert_refused("none: cannot open it", "ipvsadm", "none", cwd=self.folder)
        with open("/dev/full", "wb") as full:
            self.assert_refused("cannot write", "ipvsadm", SAMPLES / "saved.rules", stdout=full)

    def test_standard_input_may_be_a_socket(self):
        ours, theirs = socket.socketpair()
        with ours, theirs:
            ours.sendall((SAMPLES / "saved.rules").read_bytes())
            ours.shutdown(socket.SHUT_WR)
            self.assertEqual(len(self.backends("ipvsadm", text=None, stdin=theirs)), 2)

    def test_messages_have_no_control_characters(self):
        self.assert_refused('"?[2J"', "ipvsadm", text="\x1b[2J")


class OptionsTest(Case):
    def test_several_checks_commands_a_quorum_and_full_nat(self):
        text = "local_address_group own {\n10.2.0.200-201 dpdk0\n}\n" + SERVICE % (
            'lb_kind FNAT\nladdr_group_name own\nquorum 3\nhysteresis 1\nquorum_down "birdc disable web" root\nreal_server 10.2.0.1 81 {\n'
            f'notify_up /bin/true root\nHTTP_GET {{\nurl {{\ndigest {"a" * 32}\n}}\nurl {{\npath /b\n}}\nretry 3\n}}\nPING_CHECK\n}}')
        made = json.loads(run("keepalived", text=text)[1])["services"][0]
        check = made["check"]
        self.assertEqual((made["forward"], made["sources"], made["ports"][0]["target"]), ("fullnat", ["10.2.0.200", "10.2.0.201"], 81))
        self.assertEqual([(one.get("path"), "digest" in one, one["fall"], one["retry_interval"]) for one in (check, *check["also"])],
                         [("/", True, 4, "3s"), ("/b", False, 4, "3s"), (None, False, 2, "1s")])
        self.assertEqual([check[key] for key in ("quorum", "hysteresis", "quorum_down", "notify_up", "notify_user")],
                         [3, 1, ["/usr/bin/env", "birdc", "disable", "web"], ["/bin/true"], "root"])

    def test_port_0_leaves_other_services_their_ports(self):
        made = json.loads(run("ipvsadm", text="-A -t 192.0.2.10:0 -p\n-a -t 192.0.2.10:0 -r 10.2.0.1\n-A -t 192.0.2.10:80\n")[1])
        self.assertEqual([port["published"] for port in made["services"][0]["ports"]], ["1-79", "81-32767", "61000-65535"])

    def test_errors_name_the_cause(self):
        self.assert_refused("has a port", "keepalived", text=SERVICE % "real_server 10.0.0.11:80 {\n}")
        self.assert_refused("ldirectord", "keepalived", text="checktimeout=3\nvirtual=192.0.2.10:80\n\treal=10.0.0.11:80 gate\n")

    def test_one_packet_scheduling_and_a_checks_source_are_converted(self):
        text = (SERVICE % "lb_algo rr\nops\nreal_server 10.2.0.1 {\nTCP_CHECK {\nbindto 10.2.0.254\n}\n}").replace("TCP\n", "UDP\n")
        made = json.loads(run("keepalived", text=text)[1])["services"][0]
        self.assertEqual((made["udp_per_datagram"], made["check"]["source"]), (True, "10.2.0.254"))


class FtpTest(Case):
    RULES = "-A {0}\n-a {0} -r {1}\n"
    BLOCK = "virtual_server 192.0.2.10 21 {\nprotocol TCP\nlb_kind %s\nreal_server 10.2.0.1 21 {}\n}\n"

    def notes(self, kind, text):
        status, _, said = run(kind, text=text)
        self.assertEqual(status, 0, said)
        return said

    def test_translated_servers_must_name_the_service(self):
        rules = (("-t 192.0.2.10:21", "10.2.0.1 -m"), ("-t 192.0.2.10:2121", "10.2.0.1:21 -m"),
                 ("-t 192.0.2.10:21", "10.2.0.1:2121 -m"), ("-t [2001:db8::10]:21", "[2001:db8:2::1] -m"))
        inputs = [("ipvsadm", self.RULES.format(*rule)) for rule in rules] + [("keepalived", self.BLOCK % kind) for kind in ("NAT", "FNAT")]
        for kind, text in inputs:
            with self.subTest(text):
                said = self.notes(kind, text)
                self.assertRegex(said, ':1: note: FTP.*"ports".*"affinity"')
                self.assertRegex(said, ":1: note: .*ip_vs_ftp.*pasv_address")

    def test_direct_servers_need_only_the_ports(self):
        said = self.notes("keepalived", self.BLOCK % "DR")
        self.assertIn("passive ports", said)
        self.assertNotIn("ip_vs_ftp", said)

    def test_other_services_get_no_note(self):
        for frontend in "-u 192.0.2.10:21", "-t 192.0.2.10:22":
            self.assertEqual(self.notes("ipvsadm", self.RULES.format(frontend, "10.2.0.1 -m")), "")


class VrrpTest(Case):
    def convert(self, lines="", addresses="", kind="DR", before=""):
        status, out, said = run("keepalived", text=f"{before}\nvrrp_instance a {{\nstate MASTER\n{lines}\nvirtual_ipaddress {{\n"
                                f"192.0.2.10/24 dev eth0\n{addresses}\n}}\n}}\n" + SERVICE % f"lb_kind {kind}\nreal_server 10.2.0.1 {{}}")
        self.assertEqual(status, 0, said)
        return json.loads(out), said

    def test_a_plain_instance_becomes_announced_addresses(self):
        mesh, _ = self.convert("unicast_src_ip 10.2.0.8\nunicast_peer {\n10.2.0.9\n}", "10.2.0.254", "NAT")
        self.assertEqual((mesh["services"][0]["announce"], mesh["floating"], "vips" in mesh), ("arp", ["10.2.0.254"], False))
        self.assertEqual((mesh["node"], [node["vtep"] for node in mesh["nodes"]]), ("10.2.0.8", ["10.2.0.8", "10.2.0.9"]))

    def test_a_director_that_may_serve_hears_that_no_interface_has_the_address(self):
        for kind in "DR", "TUN", "TUN type gue port 6080":
            self.assertRegex(self.convert(kind=kind)[1], ':2: note: no interface.*own address.*"vips"')
        for keys in {"kind": "NAT"}, {"lines": "use_vmac"}:
            self.assertNotIn("no interface", self.convert(**keys)[1])

    def test_an_instance_that_does_more_stays(self):
        for words, keys in (("notify_master", {"lines": "notify_master /bin/true"}), ("use_vmac", {"lines": "use_vmac"}),
                            ("an address without", {"addresses": "192.0.2.11"}), ("notify", {"before": "vrrp_sync_group g {\nnotify x\n}"})):
            mesh, said = self.convert(**keys)
            self.assertIn(f"stays with keepalived, because VRRP has {words}", said)
            self.assertEqual((mesh["vips"], mesh["services"][0].get("announce")), (["192.0.2.10"], None))

    def test_the_sync_daemon_asks_for_the_nodes_in_both_places(self):
        self.assertRegex(self.convert("use_vmac", before="global_defs {\nlvs_sync_daemon eth0 a\n}")[1], ":2: note: .*--nodes")
        self.assertRegex(self.convert("use_vmac\nlvs_sync_daemon_interface eth0")[1], ":5: note: .*--nodes")

    def test_the_option_lists_the_nodes(self):
        for nodes, count in ("10.2.0.8,10.2.0.9", 2), ("10.2.0.8,", 0), ("10.2.0.8,10.2.0.8", 0):
            done = subprocess.run([FAIRLEAD, "import", "ipvsadm", "--nodes", nodes, SAMPLES / "typed.rules"], capture_output=True)
            self.assertEqual((done.returncode, done.stdout.count(b"vtep")), (not count, count), done.stderr)


class WeightsTest(Case):
    def test_large_weights_keep_their_ratios_or_order(self):
        for scheduler, given, expected in (("wrr", [65535, 2], [65535, 2]), ("wrr", [300000, 200000, 100000], [3, 2, 1]),
                                           ("wlc", [2**31 - 1, 2**30, 1], [65535, 32768, 1]),
                                           ("fo", [2**31 - 1, 5, 2**31 - 2, 5], [4, 1, 3, 1])):
            rules = f"-A -t 192.0.2.10:80 -s {scheduler}\n" + "".join(
                f"-a -t 192.0.2.10:80 -r 10.2.0.{n} -w {weight}\n" for n, weight in enumerate(given, 1))
            self.assertEqual([backend.get("weight", 1) for backend in self.backends("ipvsadm", text=rules)], expected)


class IncludesTest(Case):
    def write(self, files):
        for name, text in files.items():
            path = self.folder / "etc [1]" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return self.folder / "etc [1]/main.conf"

    def test_patterns_are_sorted_and_relative_to_the_including_file(self):
        main = self.write({"main.conf": SERVICE % 'include none.d/*\ninclude "conf.d/*"\ninclude ${_PWD}x/*\ninclude {z,y}.conf',
                           "conf.d/b": "$N=2\ninclude more/server", "conf.d/a": "$N=1\ninclude more/server",
                           "conf.d/more/server": "real_server 10.2.0.${N} {\n}",
                           "y.conf": "real_server 10.2.0.4 {}", "z.conf": "real_server 10.2.0.3 {}"})
        self.assertEqual([backend["address"][-1] for backend in self.backends("keepalived", main)], list("1234"))

    def test_errors_name_the_included_file_in_the_order_of_reading(self):
        main = self.write({"main.conf": SERVICE % "include a.conf\ninclude gone.conf\nincludea *.none\ninclude pipe",
                           "a.conf": "\n" * 8 + "quorum x\ninclude ../*/main.conf"})
        os.mkfifo(main.parent / "pipe")
        said = self.assert_refused("would include itself", "keepalived", "main.conf", cwd=main.parent)
        self.assertEqual([line.split(": error: ")[0] for line in said.splitlines()],
                         ["a.conf:9", "a.conf:10", "main.conf:4", "main.conf:5", "main.conf:6"])


class BoundsTest(Case):
    def test_input_that_grows_is_refused(self):
        doubling = "$A0=\n" + "".join(f"$A{n + 1}=" + f"${{A{n}}}" * 30 + "\n" for n in range(20)) + "x $A20"
        for message, text in (("uses itself", "$A=${A}${A}\nx $A"), ("uses itself", "$A=\\\n$A\\\n$A\n$A"),
                              ("grows beyond 32 MiB", doubling),
                              ("grows beyond 32 MiB", "~SEQ(A, 2000000000) @other " + "x" * 4000),
                              ("grows beyond 8191", "$A=" + "x" * 5000 + "\nx $A $A"), ("more than 8191", "x" * 9000),
                              ("nest too deeply", "a {\n" * 100), ("too many words", "a " * 100),
                              ("at most 4096 addresses", "virtual_server_group g {\n10.0.0.0/8 80\n}"),
                              ("at most 4096 addresses", "virtual_server_group g {\n2001:db8::/64 80\n}"),
                              ("at most 1024 servers", SERVICE % "~SEQ(A, 5) ~SEQ(B, 205) real_server 10.2.${A}.${B} {}"),
                              ("stopped after 10000 errors", "x\n" * 20000)):
            with self.subTest(message):
                self.assert_refused(message, "keepalived", text=text)
        self.assert_refused("32 MiB", "ipvsadm", "/dev/zero")
        with open("/dev/zero", "rb") as endless:
            self.assert_refused("32 MiB", "ipvsadm", text=None, stdin=endless)

    def test_the_largest_service_is_taken(self):
        text = SERVICE % "~SEQ(A, 8) ~SEQ(B, 128) real_server 10.2.${A}.${B} { TCP_CHECK }"
        self.assertEqual(len(self.backends("keepalived", text=text)), 1024)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
