"""The servers and clients of host-local-network.test.ts."""

import socket
import socketserver
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

PAYLOAD = b"x" * 200_000 + b"\n"
QUERY = b"\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x07example\x04test\x00\x00\x01\x00\x01"
ANSWER = QUERY[:2] + b"\x81\x80" + QUERY[4:]


def frame(message: bytes) -> bytes:
    return len(message).to_bytes(2, "big") + message


class Echo(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(self.rfile.readline() + self.client_address[0].encode())


class DatagramResolver(socketserver.DatagramRequestHandler):
    def handle(self) -> None:
        self.wfile.write(ANSWER if self.rfile.read() == QUERY else b"")


class StreamResolver(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(frame(ANSWER) if self.rfile.read(len(QUERY) + 2) == frame(QUERY) else b"")


def serve() -> None:
    """Serves an echo on port 8080, and a stub resolver on a loopback address."""
    for server in (
        socketserver.UDPServer(("127.0.0.53", 53), DatagramResolver),
        socketserver.TCPServer(("127.0.0.53", 53), StreamResolver),
        socketserver.ThreadingTCPServer(("", 8080), Echo),
    ):
        threading.Thread(target=server.serve_forever).start()
    threading.Event().wait()


def echo(address: str) -> str:
    """Returns the source address that the server sees, after a payload of many packets has passed in both directions."""
    try:
        connection = socket.create_connection((address, 8080), 2)
    except OSError:
        return "unreachable"
    connection.settimeout(30)
    connection.sendall(PAYLOAD)
    stream = connection.makefile("rb")
    assert stream.readline() == PAYLOAD
    return stream.read().decode()


def resolve(address: str, port: str = "53") -> None:
    for name, kind, encode in ("udp", socket.SOCK_DGRAM, bytes), ("tcp", socket.SOCK_STREAM, frame):
        with socket.socket(type=kind) as client:
            client.settimeout(2)
            try:
                client.connect((address, int(port)))
                client.send(encode(QUERY))
                if client.recv(512) == encode(ANSWER):
                    print(name)
            except OSError:
                continue


if __name__ == "__main__":
    command, *arguments = sys.argv[1:]
    if command == "echo":
        print(*ThreadPoolExecutor(len(arguments)).map(echo, arguments))
    elif command == "resolve":
        resolve(*arguments)
    else:
        serve()
