# SPDX-License-Identifier: BSD-2-Clause
"""
An Engine API that answers as one did before, and remembers what it was asked.

An exchange is [method, path without the version, body, status, reply]. Equal requests get their replies in
the order in which these were recorded, and then the last one again and again.
"""
import base64
import http.server
import json
import os
import pathlib
import pty
import re
import select
import socketserver
import subprocess
import threading
import urllib.parse


def readable(path):
    """A path whose query is decoded and sorted, so that equal requests look equal."""
    path, _, query = path.partition("?")
    pairs = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    return path + ("?" if pairs else "") + "&".join(f"{name}={value}" for name, value in pairs)


def parsed(body):
    """Bodies are compared as JSON; others by their length."""
    try:
        return json.loads(body) if body else None
    except ValueError:
        return f"<{len(body)} bytes>"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    def body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body

    def answer(self, status, data, kind="application/json"):
        self.send_response(status)
        self.send_header("Api-Version", self.server.version)
        self.send_header("Ostype", "linux")
        if status != 204:
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        if self.command != "HEAD" and status != 204:
            self.wfile.write(data)

    def do(self):
        body = self.body()
        if self.path == "/_ping":
            return self.answer(200, b"")
        path = readable(re.sub(r"^/v[0-9.]+", "", self.path))
        self.server.asked.append([self.command, path, parsed(body)])
        status, reply = self.server.reply_to(self.command, path)
        if isinstance(reply, dict) and "base64" in reply:
            return self.answer(status, base64.b64decode(reply["base64"]), "application/vnd.docker.raw-stream")
        if isinstance(reply, str) and "/logs" in path:
            return self.answer(status, reply.encode("latin1"), "application/vnd.docker.raw-stream")
        if isinstance(reply, dict) and "json_stream" in reply:
            return self.answer(status, b"".join(dump(line) + b"\r\n" for line in reply["json_stream"]))
        return self.answer(status, b"" if reply is None else dump(reply) + b"\n")

    do_GET = do_POST = do_HEAD = do_DELETE = do


def dump(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()


class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True

    def __init__(self, socket, exchanges, version="1.41"):
        super().__init__(str(socket), Handler)
        self.socket_path, self.version, self.asked, self.replies = socket, version, [], {}
        for method, path, _, status, reply in exchanges:
            self.replies.setdefault((method, readable(path)), []).append((status, reply))
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def reply_to(self, method, path):
        replies = self.replies.get((method, path)) or self.replies.get((method, path.partition("?")[0]))
        if not replies:
            return 404, {"message": "page not found"}
        return replies.pop(0) if len(replies) > 1 else replies[0]

    def handle_error(self, request, client_address):
        pass  # a client that goes away

    def __exit__(self, *args):
        self.shutdown()
        self.server_close()
        pathlib.Path(self.socket_path).unlink()


def on_terminal(command, env, text):
    """What a command writes to a terminal of 200 columns; its stderr is in it."""
    master, slave = pty.openpty()
    os.set_blocking(master, False)
    subprocess.run(["stty", "-F", os.ttyname(slave), "cols", "200", "rows", "50"], check=True)
    process = subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=slave, stderr=slave)
    process.stdin.write(text.encode())
    process.stdin.close()
    os.close(slave)
    out = b""
    while select.select([master], [], [], 20)[0]:
        try:
            out += os.read(master, 65536)
        except OSError:
            break
    os.close(master)
    return process.wait(), out.decode(), ""


def ask(socket, program, recording, env=None, exchanges=None):
    """Runs a recorded command; returns exit code, stdout, stderr and the requests that it made."""
    env = {"PATH": os.environ["PATH"], "HOME": "/nonexistent", "TZ": "UTC", "FOO": "bar",
           "DOCKER_HOST": f"unix://{socket}", **(env or {})}
    command = [program, *recording["argv"]]
    text = recording.get("stdin", "")
    with Server(socket, exchanges or recording["exchanges"], recording.get("version", "1.41")) as server:
        if recording.get("tty"):
            return *on_terminal(command, env, text), server.asked
        done = subprocess.run(command, env=env, input=text, capture_output=True, text=True, timeout=60)
        return done.returncode, done.stdout, done.stderr, server.asked
