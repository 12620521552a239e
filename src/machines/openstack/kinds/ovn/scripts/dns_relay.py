"""Relays the DNS queries of instances to the name servers of the node, which can be on its loopback interface."""

import contextlib
import socket
import socketserver
import threading
from typing import Any

TIMEOUT_SECONDS = 2
MAX_QUERIES = 128
MAX_MESSAGE_BYTES = 65535


def exchange_datagram(server: str, query: bytes) -> bytes:
    family, kind, _, _, address = socket.getaddrinfo(server, 53, type=socket.SOCK_DGRAM)[0]
    with socket.socket(family, kind) as upstream:
        upstream.settimeout(TIMEOUT_SECONDS)
        upstream.connect(address)
        upstream.send(query)
        return upstream.recv(MAX_MESSAGE_BYTES)


def read_message(stream: Any) -> bytes:
    """Returns a message of DNS over TCP with its length prefix, or no bytes at the end of the stream."""
    length = stream.read(2)
    return length + stream.read(int.from_bytes(length, "big"))


def exchange_message(server: str, query: bytes) -> bytes:
    with socket.create_connection((server, 53), TIMEOUT_SECONDS) as upstream, upstream.makefile("rb") as stream:
        upstream.sendall(query)
        return read_message(stream)


class Relay(socketserver.ThreadingMixIn, socketserver.TCPServer):
    """Listens on a free port, because a DNS server of the node can have port 53 on all addresses."""

    daemon_threads = True
    request_queue_size = MAX_QUERIES

    def __init__(self, link: str, address: str, servers: list[str], handler: Any) -> None:
        self.link, self.servers, self.slots = link, servers, threading.Semaphore(MAX_QUERIES)
        super().__init__((address, 0), handler)

    def server_bind(self) -> None:
        # Other hosts must not be able to use the relay as an open resolver.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, self.link.encode())
        super().server_bind()

    def verify_request(self, request: Any, client_address: Any) -> bool:
        return self.slots.acquire(blocking=False)

    def finish_request(self, request: Any, client_address: Any) -> None:
        try:
            with contextlib.suppress(OSError):
                super().finish_request(request, client_address)
        finally:
            self.slots.release()

    def resolve(self, exchange: Any, query: bytes) -> bytes:
        for server in self.servers:
            with contextlib.suppress(OSError):
                return exchange(server, query)
        raise TimeoutError("no name server responds")


class DatagramRelay(Relay, socketserver.UDPServer):
    pass


class DatagramHandler(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        query, listener = self.request
        listener.sendto(self.server.resolve(exchange_datagram, query), self.client_address)


class StreamHandler(socketserver.StreamRequestHandler):
    server: Relay
    timeout = TIMEOUT_SECONDS

    def handle(self) -> None:
        while query := read_message(self.rfile):
            self.wfile.write(self.server.resolve(exchange_message, query))


def start_relay(link: str, address: str, servers: list[str]) -> dict[str, int]:
    """Serves the queries that arrive on the interface `link`. Returns the port of each protocol."""
    relays = {
        "udp": DatagramRelay(link, address, servers, DatagramHandler),
        "tcp": Relay(link, address, servers, StreamHandler),
    }
    for relay in relays.values():
        threading.Thread(target=relay.serve_forever, args=(None,), daemon=True).start()
    return {protocol: relay.server_address[1] for protocol, relay in relays.items()}
