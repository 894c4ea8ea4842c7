# SPDX-License-Identifier: BSD-2-Clause
"""
Holds many TCP connections. Several of these programs together exceed one process's limit of descriptors.

    crowd.py serve PORT                   echoes, and shares the port with its like
    crowd.py connect ADDRESS PORT COUNT   tests all connections after opening them, and again for each line of its input

Each prints "ok" after a step, and ends at the first failure.
"""
import resource
import select
import socket
import sys

FIRST_PORT, BATCH, WAIT_S = 10000, 100, 30


def serve(port):
    listener = socket.create_server(("::", int(port)), family=socket.AF_INET6, backlog=1024, reuse_port=True, dualstack_ipv6=True)
    waiting, accepted = select.epoll(), {}
    waiting.register(listener, select.EPOLLIN)
    print("ok", flush=True)
    while True:
        for descriptor, _ in waiting.poll():
            if descriptor == listener.fileno():
                made, _ = listener.accept()
                accepted[made.fileno()] = made
                waiting.register(made, select.EPOLLIN)
            elif data := accepted[descriptor].recv(100):
                accepted[descriptor].send(data)
            else:
                accepted.pop(descriptor).close()


def open_one(address, port, own_port):
    made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.settimeout(WAIT_S)
    made.bind(("", own_port))
    made.connect((address, port))
    return made


def ask(batch, port):
    names = [f"{port} {each.fileno()}".encode() for each in batch]
    for each, name in zip(batch, names):
        each.send(name)
    if [each.recv(100) for each in batch] != names:
        sys.exit("a connection has ended, or has got another's data")


def connect(address, port, count):
    batches = []
    for first in range(FIRST_PORT, FIRST_PORT + int(count), BATCH):
        batches.append([open_one(address, int(port), own_port) for own_port in range(first, first + BATCH)])
        ask(batches[-1], port)
    print("ok", flush=True)
    for _ in sys.stdin:
        for batch in batches:
            ask(batch, port)
        print("ok", flush=True)


if __name__ == "__main__":
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    {"serve": serve, "connect": connect}[sys.argv[1]](*sys.argv[2:])
