"""Completes a browser sign-in within one request, so that Apache's session stays in this Pod.

Usage: oidc_callback.py LISTEN_ADDRESS APACHE_ADDRESS SIGN_IN_PATH

Apache answers the provider's callback with a session cookie and a redirect to SIGN_IN_PATH. The browser could send that
second request to another replica, so this relay sends it instead.
"""

import sys
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPResponse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

SESSION_COOKIE = "mod_auth_openidc_session="
TIMEOUT_SECONDS = 60
FRAMING_HEADERS = ("connection", "content-length", "keep-alive", "transfer-encoding")

listen_address, apache_address, sign_in_path = sys.argv[1:]


def call_apache(path: str, headers: list[tuple[str, str]]) -> tuple[HTTPResponse, bytes]:
    with closing(HTTPConnection(apache_address, timeout=TIMEOUT_SECONDS)) as connection:
        connection.putrequest("GET", path, skip_host=True, skip_accept_encoding=True)
        for name, value in headers:
            if name.lower() not in FRAMING_HEADERS:
                connection.putheader(name, value)
        connection.endheaders()
        response = connection.getresponse()
        return response, response.read()


class CallbackHandler(BaseHTTPRequestHandler):
    timeout = TIMEOUT_SECONDS

    def do_GET(self) -> None:
        try:
            response, body = call_apache(self.path, self.headers.items())
            cookies = response.headers.get_all("Set-Cookie", [])
            sessions = [cookie for cookie in cookies if cookie.startswith(SESSION_COOKIE)]
            target = urlsplit(response.headers.get("Location", ""))
            if sessions and target.path == sign_in_path:
                headers = [(name, value) for name, value in self.headers.items() if name.lower() != "cookie"]
                headers.append(("Cookie", sessions[-1].partition(";")[0]))
                response, body = call_apache(f"{sign_in_path}?{target.query}", headers)
        except (OSError, HTTPException, ValueError) as error:
            # The text of the error can contain the URL.
            self.send_error(502, explain=f"The request to the container oidc-proxy failed with {type(error).__name__}")
            return
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in (*FRAMING_HEADERS, "set-cookie"):
                self.send_header(name, value)
        for cookie in cookies:
            if cookie not in sessions:
                self.send_header("Set-Cookie", cookie)
        self.send_header("Cache-Control", "no-store")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Logs nothing, because the URL contains the authorization code."""


host, port = listen_address.split(":")
ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((host, int(port)), CallbackHandler).serve_forever()
