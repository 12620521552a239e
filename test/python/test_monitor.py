"""The cause that the monitor gives to a failed request."""

import socket
import threading

import pytest
from keystoneauth1 import exceptions, session

import monitor


def classify_request(server: socket.socket) -> str:
    with pytest.raises(exceptions.ConnectionError) as raised:
        session.Session().get(f"http://127.0.0.1:{server.getsockname()[1]}/", authenticated=False)
    return monitor.classify_error(raised.value)


def test_a_server_that_closes_the_connection_without_a_response_has_an_error():
    with socket.create_server(("127.0.0.1", 0)) as server:

        def read_and_close() -> None:
            with server.accept()[0] as connection, connection.makefile("rb") as request:
                while request.readline().strip():
                    pass

        threading.Thread(target=read_and_close).start()
        assert classify_request(server) == "ServerError"


def test_a_port_without_a_server_is_unreachable():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert classify_request(closed) == "Unreachable"
