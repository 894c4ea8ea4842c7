#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What is large but allowed goes through a whole daemon, and is still there after its restart: sizes_test.py FAIRLEADD

For the limits in exec_spec.c, container_root.c, volumes.c, record.h, passwd.h, json.c, image_limits.h, split.c,
message_files.c, secrets.c, session.c, session_logs.c, logs.c, settings.c and access_file.c.
"""
import base64
import hashlib
import json
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import BoxTest, Node, Wire, eventually, frames, image, main  # noqa: E402

LABELS = {f"label{number}": 1000 * "x" for number in range(100)}
ENVIRONMENT = [f"{name}={value}" for name, value in LABELS.items()]


def said_by(node, container, *command, **options):
    made = node.post(f"/containers/{container}/exec", {"AttachStdout": True, "AttachStderr": True, "Cmd": command, **options})
    wire = Wire(node, f"/exec/{made['Id']}/start")
    said = "".join(wire.rest())
    wire.close()
    return said


class SizesTest(BoxTest):
    def restart(self, node=None):
        node = node or self.node
        self.assertEqual(node.stop(), 0, node.said())
        node.start()

    def test_container(self):
        self.once("large", "sleep", "1000", Env=ENVIRONMENT, Labels=LABELS)
        self.restart()
        config = self.node.get("/containers/large/json")["Config"]
        self.assertLessEqual(set(ENVIRONMENT), set(config["Env"]))
        self.assertLessEqual(LABELS.items(), config["Labels"].items())
        self.assertLessEqual(set(ENVIRONMENT), set(said_by(self.node, "large", "env").split()))
        self.node.post("/containers/large/kill")
        self.assertIn(b"from the image", self.node.get("/containers/large/archive?path=/data/seed"))

    def test_volume(self):
        self.node.post("/volumes/create", {"Name": "labelled", "Labels": LABELS})
        self.restart()
        self.assertEqual(self.node.get("/volumes/labelled")["Labels"], LABELS)

    def test_image(self):
        """Many layers, a long config, long headers, and the accounts of a whole company."""
        accounts = "".join(f"user{number}:x:{number}:{number}::/:/bin/sh\n" for number in range(5000))
        deep = "/".join([200 * "d"] * 10)
        layers = [image.layer(image.busybox_entries()), *(image.layer([image.entry(f"file{number}", "x")]) for number in range(60)),
                  image.layer([image.entry("etc/passwd", accounts), image.entry(deep, "far", pax={"comment": 20000 * "x"})])]
        archive = self.node.folder / "large.tar"
        image.save(archive, [(["large:1"], image.config(layers, Labels=LABELS), layers)])
        self.node.post("/images/load", archive.read_bytes())
        self.restart()
        self.once("of-large", "sleep", "1000", Image="large:1")
        self.assertEqual(said_by(self.node, "of-large", "sh", "-c", f"id -u; cat /file0 /{deep}", User="user4999"), "4999\nxfar")
        self.assertTrue(layers[-1] in self.node.get("/images/large:1/get"))

    def test_files_of_the_administrator(self):
        (self.node.folder / "daemon.json").write_text(json.dumps({"insecure-registries": ["10.9.1.0/24"]}, indent=20000))
        (self.node.folder / "access.rules").write_text("# why this node lets in everybody\n" * 3000)
        self.restart()
        self.assertIn("10.9.1.0/24", self.node.get("/info")["RegistryConfig"]["InsecureRegistryCIDRs"])

    def files_for_tasks(self, kind, count, size):
        """Secrets or configs, the largest that there may be: (references for a service, {path: hash})."""
        target, references, hashes = f"/{kind.lower()}s/create", [], {}
        self.node.post(target, {"Name": "too-large", "Data": base64.b64encode(bytes(size + 1)).decode()}, 400)
        for name in (f"{kind}{number}" for number in range(count)):
            data = os.urandom(size)
            made = self.node.post(target, {"Name": name, "Data": base64.b64encode(data).decode()})["ID"]
            references.append({f"{kind}ID": made, f"{kind}Name": name, "File": {"Name": f"/{name}", "UID": "0", "GID": "0", "Mode": 0o444}})
            hashes[f"/{name}"] = hashlib.sha256(data).hexdigest()
        return references, hashes

    def test_task_on_another_node(self):
        """Its assignments are more than one message holds, and its log more than is sent without a receipt."""
        worker = Node(self.program, "worker")
        worker.load()
        self.node.init()
        worker.join(self.node)
        secrets, hashes = self.files_for_tasks("Secret", 2, (500 << 10) - 1)
        configs, more = self.files_for_tasks("Config", 5, (1000 << 10) - 1)
        hashes |= more
        script = "i=0; while [ $i -lt 2000 ]; do echo $i $label0; i=$((i + 1)); done; exec sleep 1000"
        self.node.serve("large", 1, "worker", ContainerSpec={"Image": "web:1", "Args": ["sh", "-c", script], "Env": ENVIRONMENT,
                                                             "Secrets": secrets, "Configs": configs, "StopGracePeriod": 1})
        eventually(lambda: [task["Status"]["State"] for task in self.node.get("/tasks")] == ["running"], "its task runs")
        container = worker.get("/containers/json")[0]["Id"]
        eventually(lambda: b"1999 " in (worker.get(f"/containers/{container}/logs?stdout=1&tail=1") or b""), "it has said all")
        lines = frames(self.node.get("/services/large/logs?stdout=1"))[0].splitlines()
        self.assertTrue(lines == [f"{number} {LABELS['label0']}" for number in range(2000)], lines[-1:])
        self.assertEqual(self.node.stop(), 0)  # the worker is left to what it has kept
        self.restart(worker)
        self.assertEqual(said_by(worker, container, "sha256sum", *hashes).split()[::2], list(hashes.values()))
        self.assertEqual(worker.stop(), 0)
        self.node.start()


if __name__ == "__main__":
    main()
