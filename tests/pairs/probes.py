# SPDX-License-Identifier: BSD-2-Clause
"""
The probes. Each takes a Service, and returns whether packets show its key's effect. An exception is neither answer.
By chance alone, a probe errs less than once in a million attempts.
"""
import asyncio
import pathlib
import socket
import struct

from lab.machine import twin

from . import network
from .traffic import ACK, SYN, tapped

STREAK = 26  # so many clients in a row do not meet the same one of two backends by chance
SAMPLE = 100
LIMIT = 3
GUE_PORT = 6081
TICK_S = 1.1  # of the flow table's clock
CLIENT_PORT = 20000  # below those that the kernel chooses


# -- who is answered -----------------------------------------------------------------------------
async def answers(service, **way):
    return await service.eventually(lambda: service.try_open(**way))


async def answers_in_ipv6(service):
    return await answers(service, client=service.new_client("ipv6"), front=twin(service.front4))


async def answers_by_udp(service):
    if service.drops_replies:
        return await reply_is_dropped(service)
    return await answers(service, udp=True)


async def reply_is_dropped(service):
    """A backend answers each datagram at once. A later client's answer shows that the node has had the time."""
    async def attempt():
        flow = service.dial(udp=True)
        if not await service.tell(flow):
            return False
        await asyncio.sleep(TICK_S)
        await service.ask()
        try:
            flow.socket.recv(1)
        except BlockingIOError:
            return True
        return False
    return await service.eventually(attempt)


async def range_answers(service):
    return await answers(service, port=service.ports.range_first) and await answers(service, port=service.ports.range_last)


async def other_address_is_silent(service):
    return not await service.count_connected([service.dial(front=service.at(network.VIPS[1]))])


async def outsider_is_ignored(service):
    return not await service.count_connected([service.dial(client=service.at(service.site.lab.client.ip))])


async def denied_client_is_ignored(service):
    return not await service.count_connected([service.dial(client=network.denied_client(service.family))])


async def burst_is_cut(service):
    client = service.new_client()
    burst = [service.dial(client=client) for _ in range(40)]
    return 0 < await service.count_connected(burst, after_s=0.5) < len(burst) / 2


# -- which backend answers -----------------------------------------------------------------------
async def _streak(service, label):
    for _ in range(STREAK):
        flow = await service.try_open()
        if not flow:
            return False
        flow.socket.close()
        if flow.answer.backend != label:
            return False
    return True


async def only_a_serves(service):
    return await service.eventually(lambda: _streak(service, "a"))


async def only_one_serves(service):
    async def attempt():
        first = await service.ask()
        return await _streak(service, first.backend)
    return await service.eventually(attempt)


async def b_serves(service):
    async def attempt():
        return "b" in [(await service.ask()).backend for _ in range(4)]
    return await service.eventually(attempt)


async def b_stands_in(service):
    if not await only_a_serves(service):
        return False
    await service.change("a", state="down")
    return await service.eventually(lambda: _streak(service, "b"))


async def a_gets_little(service):
    async def attempt():
        count = 0
        for _ in range(SAMPLE):
            count += (await service.ask()).backend == "a"
            if count > SAMPLE / 5:
                return False
        return True
    return await service.eventually(attempt)


async def new_backend_gets_little(service):
    """The key comes once b serves, or b would be new too."""
    await service.change("service", slow_start="1h")
    await service.add_a()
    return await a_gets_little(service)


async def backends_keep_level(service):
    async def attempt():
        lead = 0
        with service.flows:
            for _ in range(SAMPLE + STREAK):
                flow = await service.open()
                lead += 1 if flow.answer.backend == "a" else -1
                if abs(lead) > 2:
                    return False
        return True
    return await service.eventually(attempt)


async def clients_stay(service):
    """A hash of their addresses would move half of them to the new backend."""
    clients = [service.new_client() for _ in range(STREAK)]
    for client in clients:
        await service.ask(client=client)
    await service.add_a()
    await service.failover()
    if service.has("slow_start"):
        await asyncio.sleep(2 * TICK_S)
    return {(await service.ask(client=client)).backend for client in clients} == {"b"}


async def one_flow_reaches_both(service):
    async def attempt():
        if service.drops_replies:
            flow = service.dial(udp=True)
            return {await service.tell(flow) for _ in range(STREAK)} == {"a", "b"}
        flow = await service.open(udp=True)
        return {(await flow.ask()).backend for _ in range(STREAK)} == {"a", "b"}
    return await service.eventually(attempt)


async def hung_backend_is_avoided(service):
    """A server that refuses is avoided without the key too."""
    service.backends["b"].is_hung = True
    await asyncio.gather(*(service.try_open() for _ in range(STREAK)))
    return await only_a_serves(service)


async def refusal_reaches_a_client(service):
    """Without retries, only the default ejection spares the later clients."""
    service.backends["b"].stop_listening()
    for _ in range(SAMPLE):
        try:
            await service.ask()
        except ConnectionRefusedError:
            return await only_a_serves(service)
    return False


async def sick_server_is_avoided(service):
    service.backends["b"].is_sick = True
    return await only_a_serves(service)


# -- open connections ----------------------------------------------------------------------------
async def connection_outlives_reload(service):
    """Each reload moves the service to another place in the file."""
    flow = await service.open()
    first = flow.answer
    await service.site.reload()
    return await flow.ask() == first


async def reset_connection_is_logged(service):
    """A reset, because with dr the node sees nothing of the server's close."""
    async def attempt():
        flow = await service.open()
        flow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        flow.socket.close()
        logs = [pathlib.Path(f"/proc/{host.spaces.pid}/root{network.CONNECTION_LOG}") for host in service.site.lab.hosts]
        lines = [line for log in logs if log.exists() for line in log.read_text().splitlines()]
        return any(f'"service":"{service.name}"' in line and '"end":"client_reset"' in line for line in lines)
    return await service.eventually(attempt)


async def _fill_b(service):
    """Opens connections until one is refused, or b has too many. Returns how many b has got."""
    count = 0
    for _ in range(2 * STREAK):
        try:
            flow = await service.open()
        except ConnectionRefusedError:
            break
        count += flow.answer.backend == "b"
        if count > LIMIT:
            break
    return count


async def b_is_limited(service):
    if not service.survives:
        await service.failover()
    count = await _fill_b(service)
    await service.failover()
    count += await _fill_b(service)
    return 0 < count <= LIMIT


async def idle_connections_stop_counting(service):
    """The server's limit shows when the node forgets a connection, with any way of forwarding and without a packet of it."""
    idle = []

    async def attempt():
        while len(idle) <= LIMIT and (flow := await service.try_open()):
            idle.append(flow)
        return len(idle) > LIMIT
    await service.failover()
    return await service.eventually(attempt)


async def sick_servers_connection_is_reset(service):
    if not service.survives:
        await service.failover()
    flow = await service.open_to("b")
    await service.failover()
    await flow.ask()
    service.backends["b"].is_sick = True

    async def attempt():
        try:
            await flow.ask()
        except ConnectionResetError:
            return True
        return False
    return await service.eventually(attempt)


# -- what the backend sees -----------------------------------------------------------------------
async def source_is_listed(service):
    answer = await service.ask()
    return answer.source in service.sources


async def neighbour_is_seen(service):
    neighbour = service.site.network.neighbour
    answer = await service.ask(machine=neighbour, client=service.at(neighbour.ip))
    return answer.source == service.at(neighbour.ip)


async def header_names_the_client(service):
    flow = await service.open()
    return flow.answer.proxied == flow.client


async def a_is_reached_at_the_target(service):
    flow = await service.open_to("a")
    return flow.answer.port == service.ports.target


async def b_is_reached_at_its_port(service):
    flow = await service.open_to("b")
    return flow.answer.port == service.ports.of_server


async def _syn_at_b(service):
    with tapped(service.backends["b"].network, service.ports) as syns:
        flow = await service.open_to("b")
    return flow, [syn for syn in syns if syn.source_port == flow.answer.source_port][-1]


async def b_is_reached_that_way(service):
    flow, syn = await _syn_at_b(service)
    if flow.answer.source != flow.client:
        return service.forward == "fullnat"
    if syn.destination != service.front:
        return service.forward == "nat"
    return service.forward == (syn.tunnel or "dr")


async def tunnel_has_the_port(service):
    _, syn = await _syn_at_b(service)
    return syn.tunnel_port == GUE_PORT


# -- fullnat's source ports ----------------------------------------------------------------------
async def _source_ports(service, clients, client_ports, udp=False):
    """Of a short flow from each port of each client."""
    return [(await service.ask(client=client, client_port=port, udp=udp)).source_port
            for port in client_ports for client in clients]


async def closed_ports_rest(service):
    """
    A port that rests is still its client's, who gets it again. Without the key it is nobody's, and the node prefers one without a
    TIME-WAIT. Only scarce ports would go to another client; tests/nightly/server_scenes/ports.py has that.
    """
    clients = [service.new_client() for _ in range(STREAK)]
    closed = await _source_ports(service, clients, [CLIENT_PORT])
    await asyncio.sleep(4 * TICK_S)  # where nodes copy flows, any client that returns within three ticks keeps its port
    return await _source_ports(service, clients, [CLIENT_PORT]) == closed


async def answered_port_is_reused(service):
    """Nobody can aim at a port. But two draws of 1,000 from 64,512 have 15 in common, and none once in 5 million runs."""
    async def draw():
        clients = [service.new_client() for _ in range(10)]
        return set(await _source_ports(service, clients, range(CLIENT_PORT, CLIENT_PORT + 100), udp=True))

    answered = await draw()
    await asyncio.sleep(5 * TICK_S)  # while ports are plentiful, an answered one lapses after that
    return bool(answered & await draw())


# -- which node acts -----------------------------------------------------------------------------
async def replies_skip_the_entry(service):
    """The two backends are on different nodes."""
    with tapped(service.site.lab.router.network, service.ports, SYN | ACK) as replies:
        await service.open_to("a")
        await service.open_to("b")
    return len({reply.sender for reply in replies}) > 1


async def node_answers_syns(service):
    async def attempt():
        with tapped(service.backends["b"].network, service.ports) as syns:
            opened = [await service.ask() for _ in range(10)]
        return len(syns) < len(opened)
    return await service.eventually(attempt)


async def excluded_node_does_not_forward(service):
    """The router sends this client to a standby. A director would forward its SYN, or relay it to the holder."""
    standby = service.site.standbys[0]
    client = network.client_address(service.family, standby.number)

    async def attempt():
        with tapped(service.backends["b"].network, service.ports) as syns, service.dial(client=client):
            await asyncio.sleep(TICK_S)
            later = await service.ask()
        return {syn.source_port for syn in syns if syn.is_clients} == {later.source_port}
    await service.change("service", constraints=[f"node.hostname!={standby.name}"])
    has_effect = await service.eventually(attempt)
    await service.change("service")  # it may be the next holder
    return has_effect
