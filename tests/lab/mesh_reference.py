# SPDX-License-Identifier: BSD-2-Clause
"""The mesh file's reference (agent/static/reference/) for tests, and the two judges of a file: its schema and `--check`."""
import json
import subprocess
import sys

from .tools import BUILD, ROOT

FOLDER = ROOT / "agent/static/reference"
sys.path.append(str(FOLDER))
import mesh_keys  # noqa: E402
import mesh_schema  # noqa: E402

KEYS = {name: {key.name: key for key in mesh_keys.keys_of(name)} for name in mesh_keys.OBJECTS}
SCHEMA = mesh_schema.schema()
CHECK_S = 30  # for a file with 65,535 services, on a busy machine
VALIDATE = """import json, sys, jsonschema
schema, files = json.load(sys.stdin)
jsonschema.Draft7Validator.check_schema(schema)
print(json.dumps([jsonschema.Draft7Validator(schema).is_valid(file) for file in files]))"""


def shapes(key):
    """That of its value, of each choice, and of a list's entries."""
    return mesh_keys.parts(key.shape)


def fits_schema(files):
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", VALIDATE], input=json.dumps([SCHEMA, files]), text=True))


def check(host, text, *options):
    command = [BUILD / "agent/balancer/fairlead-balancer", "--static", "/dev/stdin", "--check", *options]
    return host.run(command, input=text, check=False, timeout=CHECK_S)


def refusal(host, text, *options):
    """Empty if the file is good."""
    done = check(host, text, *options)
    return done.stderr if done.returncode else ""
