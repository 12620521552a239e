"""Usage: relay.py LISTEN_PORT SERVERS PORT KEY_FILE

Presents all addresses of the hostname SERVERS to designate-worker as one DNS server on the loopback address. Designate
accepts only fixed IP addresses for its name servers, and its workers cache them.

A NOTIFY is sent to every server. An SOA query is answered only when all servers that respond have the same serial
number, so a change becomes ACTIVE only when each of them serves it. The requests to the servers are signed with TSIG.
"""

import socket
import socketserver
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Optional

import dns.exception
import dns.message
import dns.name
import dns.opcode
import dns.query
import dns.tsig

# The worker waits 10 s for a response.
AGREEMENT_SECONDS = 6

listen_port, servers, port, key_file = sys.argv[1:]
key = dns.tsig.Key("relay.", Path(key_file).read_text(encoding="utf-8"), "hmac-sha256")


def send_to_all(zone: dns.name.Name, opcode: dns.opcode.Opcode) -> list[dns.message.Message]:
    """Returns the responses. It uses TCP, so that a server that has not started causes no delay."""

    def send(address: str) -> Optional[dns.message.Message]:
        request = dns.message.make_query(zone, "SOA", flags=0)
        request.set_opcode(opcode)
        request.use_tsig(key)
        try:
            return dns.query.tcp(request, address, port=int(port), timeout=3)
        except (OSError, EOFError, dns.exception.DNSException) as error:
            print(f"No valid response from {address} for {zone}: {error}", flush=True)
            return None

    addresses = [str(entry[4][0]) for entry in socket.getaddrinfo(servers, None, type=socket.SOCK_STREAM)]
    with ThreadPoolExecutor() as executor:
        return [response for response in executor.map(send, addresses) if response]


def find_common_response(zone: dns.name.Name) -> Optional[dns.message.Message]:
    deadline = time.monotonic() + AGREEMENT_SECONDS
    while responses := send_to_all(zone, dns.opcode.QUERY):
        if all(response.answer == responses[0].answer for response in responses):
            return responses[0]
        if time.monotonic() > deadline:
            break
        # The server that is behind may have missed the NOTIFY.
        send_to_all(zone, dns.opcode.NOTIFY)
        time.sleep(1)
    return None


class Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        data, connection = self.request
        request = dns.message.from_wire(data)
        zone = request.question[0].name
        if request.opcode() == dns.opcode.NOTIFY:
            result = next(iter(send_to_all(zone, dns.opcode.NOTIFY)), None)
        else:
            result = find_common_response(zone)
        if result is not None:
            response = dns.message.make_response(request)
            response.flags, response.answer = result.flags, result.answer
            connection.sendto(response.to_wire(), self.client_address)


socketserver.ThreadingUDPServer(("127.0.0.1", int(listen_port)), Handler).serve_forever()
