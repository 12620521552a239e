"""Starts and supervises MariaDB in one Pod of a Galera cluster.

Before every start of MariaDB, the agent recovers the position of the local data. It joins a running cluster if the
data is compatible. Otherwise the members compare their positions, and the one with the newest data bootstraps the
cluster. While MariaDB runs, the agents elect one writer, to which HAProxy sends all clients.

The agents poll each other over HTTPS and do not depend on the operator or the API server. `GET /` returns the
MemberState as JSON. `GET /writer` responds with 200 on the writer and with 503 on all other members.

Inputs:
    MEMBERS                       Environment variable with the DNS name that resolves to all member Pods.
    IP_FAMILY                     Environment variable that is IPv6 if that name has IPv6 addresses.
    /etc/mariadb-members/count    The configured number of members.
    /etc/mariadb-members/discard  The UUID of a cluster whose data may be overwritten. Usually empty.
    /etc/mariadb-members/outdated The names of the members that have missed writes. Usually empty.

test/galera-sim runs this file under fault injection.
"""

from __future__ import annotations

import concurrent.futures
import glob
import http.client
import http.server
import json
import os
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

CONFIG_DIR = "/etc/mariadb"
DATA_DIR = "/var/lib/mysql/data"
STATUS_FILE = "/run/mysqld/state"
AGENT_PORT = 4569
ADDRESS_FAMILY = socket.AF_INET6 if os.environ.get("IP_FAMILY") == "IPv6" else socket.AF_INET
NIL_UUID = "00000000-0000-0000-0000-000000000000"

# Status messages. test/e2e/ha/galera.test.ts looks them up by name.
MEMBER_MISSING = "all members must be reachable to determine which one has the newest data"
NO_QUORUM = "No quorum: this member cannot reach a majority of the Galera cluster"
RECEIVING_SST = "Receiving a full copy of the data (SST) from another member"
OTHER_CLUSTER = "This member has the data of a different Galera cluster"
NO_COMPLETE_COPY = "No Galera member has a complete copy of the data"
ONLY_OUTDATED = "Only Galera members that have missed writes still have data"
READ_ONLY = "This member rejects writes, because read_only is enabled. Run SET GLOBAL read_only = OFF or delete the Pod"

# The longest delay of a response to HAProxy. It must be shorter than `timeout check` in haproxy.cfg.
HEALTH_CHECK_HOLD_SECONDS = 8

# Matches a session that has been idle for 30 s while another session waits for one of its row locks. Its client is
# probably on a lost node. TCP keepalive does not close such a connection if the client has not acknowledged the last
# response, so the session would keep its locks for about 15 minutes.
IS_IDLE_LOCK_HOLDER = (
    "command = 'Sleep' AND time >= 30 AND id IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx "
    "JOIN information_schema.innodb_lock_waits ON blocking_trx_id = trx_id)"
)

# The position of a member's data in the replication history. Only `seqno` is always present.
#   seqno       The last committed transaction. None without a complete copy, -1 for standalone or unreadable data.
#   uuid        The cluster that wrote the data. NIL_UUID for a standalone server.
#   last        This member was the last one to shut down.
#   incomplete  The member has started to join a cluster, but has no complete copy.
#   unknown     Data exists, but its position could not be recovered.
#   discarded   The user has allowed this data to be overwritten.
#   outdated    The names in this member's copy of the file `outdated`.
Position = dict[str, Any]

# The state that an agent publishes to its peers.
#   name      The Pod name.
#   phase     'starting', 'waiting' (for the bootstrap election) or 'running'.
#   position  The Position before the latest start of MariaDB. It is current only in the phase 'waiting'.
#   synced    MariaDB is in the primary component and can accept writes.
#   since     The number of the cluster view (wsrep_cluster_conf_id) in which the member became synced.
#   writer    This member is the elected writer.
#   leaving   The agent has received SIGTERM.
#   uuid      The cluster UUID. Present once the member has been synced.
#   read_only The server variable read_only is enabled. Present once MariaDB has been started.
#   size      The number of members in the current cluster view. Present once MariaDB has been started.
MemberState = dict[str, Any]

own_name = socket.gethostname()
state: MemberState = dict(
    name=own_name, phase="starting", position=None, synced=False, writer=False, leaving=False, since=0
)
# The other members that responded to the latest poll, by name. Each state also has the member's `address`.
peers: dict[str, MemberState] = {}
peers_polled_at = 0.0
current_view: str | None = None
current_status: str | None = None
pool = concurrent.futures.ThreadPoolExecutor(8)
# The open connections that no poll is using, by address. A TLS handshake costs several times more than a request.
idle_connections: dict[str, http.client.HTTPSConnection] = {}
# Set while this member is the writer.
elected = threading.Event()


def report_status(message: str) -> None:
    """Logs a changed status and writes it to STATUS_FILE. The probes succeed only if the status is 'Ready'."""
    global current_status
    if message == current_status:
        return
    current_status = message
    with open(f"{STATUS_FILE}.new", "w") as file:
        file.write(message)
    os.rename(f"{STATUS_FILE}.new", STATUS_FILE)
    print(f"galera-agent: {message}", flush=True)


class StateHandler(http.server.BaseHTTPRequestHandler):
    """Serves this member's state to the other agents and to the health checks of HAProxy."""

    protocol_version = "HTTP/1.1"
    timeout = 30
    # Send each response in one packet. A second packet would wait for a delayed acknowledgment.
    wbufsize = -1

    def do_GET(self) -> None:
        # HAProxy before 3.2 needs a new connection for each check. Delaying a response that would change nothing makes
        # the checks rare, and HAProxy learns of an election immediately.
        if self.headers.get("X-Haproxy-Server-State", "").startswith("DOWN"):
            elected.wait(HEALTH_CHECK_HOLD_SECONDS)
        body = json.dumps(state).encode()
        self.send_response_only(200 if self.path == "/" or state["writer"] else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


class StateServer(http.server.ThreadingHTTPServer):
    """Performs the TLS handshake in the connection's thread, so a stalled client does not block other clients."""

    address_family = ADDRESS_FAMILY
    tls_directory = f"{CONFIG_DIR}-transport"
    tls: ssl.SSLContext
    certificate = ""
    # The kernel drops connections while this queue is full, which would prolong a short delay of the agent.
    request_queue_size = 256

    def verify_request(self, *_: Any) -> bool:
        """Loads a renewed certificate before the connection's thread starts. Keeps the old one if that fails."""
        certificate = read_optional(f"{self.tls_directory}/tls.crt")
        if certificate != self.certificate:
            tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            try:
                tls.load_cert_chain(f"{self.tls_directory}/tls.crt", f"{self.tls_directory}/tls.key")
            except OSError:
                return self.certificate != ""
            self.tls, self.certificate = tls, certificate
        return True

    def finish_request(self, request: Any, address: Any) -> None:
        request.settimeout(5)
        with self.tls.wrap_socket(request, server_side=True) as connection:
            StateHandler(connection, address, self)

    def handle_error(self, *_: Any) -> None:
        pass


def fetch_state(address: str) -> MemberState | None:
    """Returns the state of the agent at an IP address, or None if the request fails."""
    reused = idle_connections.pop(address, None)
    connection = reused or http.client.HTTPSConnection(address, AGENT_PORT, timeout=1.5, context=client_tls)
    try:
        connection.request("GET", "/")
        peer = {**json.loads(connection.getresponse().read()), "address": address}
    except (OSError, ValueError, http.client.HTTPException) as error:
        connection.close()
        # An agent that has restarted has closed the old connection, but can accept a new one.
        return fetch_state(address) if reused and not isinstance(error, TimeoutError) else None
    if idle_connections.setdefault(address, connection) is not connection:
        connection.close()
    return peer


def resolve_members() -> list[str]:
    """Returns the IP addresses of the other member Pods. Returns no address if the DNS lookup fails."""
    try:
        entries = socket.getaddrinfo(os.environ["MEMBERS"], AGENT_PORT, type=socket.SOCK_STREAM)
        return sorted({str(entry[4][0]) for entry in entries} - {own_address})
    except OSError:
        return []


def poll_peers() -> None:
    """Updates `peers`. Two threads call this function, and the poll that started last wins."""
    global peers, peers_polled_at
    started_at = time.monotonic()
    addresses = resolve_members()
    for address in set(idle_connections).difference(addresses):
        if connection := idle_connections.pop(address, None):
            connection.close()
    responses = pool.map(fetch_state, addresses)
    found = {peer["name"]: peer for peer in responses if peer is not None and peer["name"] != own_name}
    if started_at >= peers_polled_at:
        peers, peers_polled_at = found, started_at


def poll_peers_forever() -> None:
    """Polls every second. Also touches STATUS_FILE, because the liveness probe checks its modification time."""
    while True:
        poll_peers()
        if os.path.exists(STATUS_FILE):
            os.utime(STATUS_FILE)
        time.sleep(1)


def member_count() -> int:
    """Returns the configured number of members, or the number of responding members if that is higher."""
    with open(f"{CONFIG_DIR}-members/count") as file:
        return max(int(file.read()), len(peers) + 1)


def recover_position() -> Position:
    """Returns the position of the local data. Never cache it: starting from an outdated position causes divergence."""
    if not os.path.exists(f"{DATA_DIR}/ibdata1") or os.path.exists(f"{DATA_DIR}/sst_in_progress"):
        # The directory exists only if this member has joined a cluster before.
        return {"seqno": None, "incomplete": os.path.exists(DATA_DIR)}
    log = "/tmp/recover.log"
    if os.path.exists(log):
        os.remove(log)
    offline = ["--skip-networking", "--socket=/tmp/recover.sock", "--pid-file=/tmp/recover.pid", f"--log-error={log}"]
    subprocess.run([*mariadbd, "--wsrep-recover", "--wsrep-cluster-address=gcomm://", *offline], check=False)
    with open(log) as file:
        output = file.read()
    found = re.findall(r"Recovered position: ([0-9a-f-]{36}):(-?[0-9]+)", output)
    if not found:
        print(output[-4000:], flush=True)
        return {"seqno": -1, "unknown": True}
    uuid, seqno = found[-1]
    return {"uuid": uuid, "seqno": -1 if uuid == NIL_UUID else int(seqno), "last": uuid != NIL_UUID and was_last()}


def read_optional(path: str) -> str:
    """Returns the content of a file, or an empty string if it does not exist."""
    try:
        with open(path) as file:
            return file.read()
    except FileNotFoundError:
        return ""


def was_last() -> bool:
    """Returns True if this member was the last one to shut down, according to its own volume."""
    return "safe_to_bootstrap: 1" in read_optional(f"{DATA_DIR}/grastate.dat")


def local_cluster_uuid(position: Position) -> str | None:
    """Returns the UUID of the cluster that wrote the local data: NIL_UUID if it is standalone, None without data."""
    saved = re.findall(r"uuid: +([0-9a-f-]{36})", read_optional(f"{DATA_DIR}/grastate.dat"))
    return next((uuid for uuid in [position.get("uuid"), *saved] if uuid not in (None, NIL_UUID)), position.get("uuid"))


def without_discarded(positions: dict[str, Position]) -> dict[str, Position]:
    """Treats data that the user has discarded as absent, provided that another member has other data."""
    if all(position["seqno"] is None or position.get("discarded") for position in positions.values()):
        return positions
    return {name: {"seqno": None} if position.get("discarded") else position for name, position in positions.items()}


def newest_member(positions: dict[str, Position]) -> str | None:
    """Returns the member with the newest data, or None if the positions cannot be compared.

    A tie goes to the member that shut down last, and then to the lowest name. The agents of all operator versions must
    use the same order, because they can take part in one election.
    """
    with_data = {name: position for name, position in positions.items() if position["seqno"] is not None}
    if len(with_data) > 1 and (
        len({position.get("uuid") for position in with_data.values()}) > 1
        or any(position.get("unknown") or position["uuid"] == NIL_UUID for position in with_data.values())
    ):
        return None
    candidates = with_data or positions
    return min(candidates, key=lambda name: (-(positions[name]["seqno"] or 0), not positions[name].get("last"), name))


def has_only_outdated_data(positions: dict[str, Position]) -> bool:
    """Returns True if all members with data have missed writes. Any report counts, because a mounted file can be old."""
    with_data = {name for name, position in positions.items() if position["seqno"] is not None}
    outdated = {name for position in positions.values() for name in position.get("outdated", [])}
    return bool(with_data) and with_data <= outdated


def elect_bootstrap_node(position: Position) -> str | None:
    """Blocks until this member can start MariaDB.

    Returns 'join' if a compatible cluster is running, 'bootstrap' if this member wins the election, and None after
    SIGTERM.
    """
    state.update(phase="waiting", position=position)
    # The mounted member count can be a minute old. A count of 1 is not trusted at first if other members outlived
    # this one.
    was_outlived = position.get("uuid", NIL_UUID) != NIL_UUID and not position.get("last")
    trust_count_at = time.monotonic() + (120 if was_outlived else 0)
    # After a crash, the running members need up to ten seconds to remove the old server from the cluster. Joining
    # during that time prolongs the pause of all writes, and can make the running members lose quorum.
    join_by = time.monotonic() + 15
    own_uuid = local_cluster_uuid(position)
    annotation = f"openstack.k8s.io/discard-cluster-data={own_uuid}"
    discard_hint = f". To overwrite the data on this member, annotate the MariaDB with {annotation}"
    while not state["leaving"]:
        position["discarded"] = own_uuid == read_optional(f"{CONFIG_DIR}-members/discard").strip()
        position["outdated"] = read_optional(f"{CONFIG_DIR}-members/outdated").split()
        poll_peers()
        running = {peer["uuid"] for peer in peers.values() if peer["synced"]}
        # Joining a different cluster replaces the local data through a state snapshot transfer (SST).
        can_join = running and (own_uuid is None or running == {own_uuid} or position["discarded"])
        if can_join and (is_dropped() or time.monotonic() >= join_by):
            return "join"
        positions = {
            own_name: position,
            **{name: peer["position"] for name, peer in peers.items() if peer["phase"] == "waiting"},
        }
        members = [f"{own_name.rsplit('-', 1)[0]}-{ordinal}" for ordinal in range(member_count())]
        missing = [name for name in members if name not in positions]
        winner = newest_member(without_discarded(positions))
        incomplete = [name for name, each in positions.items() if each.get("incomplete")]
        if can_join:
            status = "Waiting for the running members to complete a membership change"
        elif running:
            status = f"{OTHER_CLUSTER} ({own_uuid}) than the running members ({', '.join(running)}){discard_hint}"
        elif missing:
            # Even the member that shut down last must wait, because its volume can be an older snapshot.
            is_starting = any(name in peers for name in missing)
            status = f"Waiting for {', '.join(missing)}: {'startup is in progress' if is_starting else MEMBER_MISSING}"
        elif winner is None:
            uuids = {name: p.get("uuid", "unreadable") for name, p in positions.items() if p["seqno"] is not None}
            status = f"The members have the data of different Galera clusters: {json.dumps(uuids, sort_keys=True)}"
            status += discard_hint if own_uuid else ""
        elif positions[winner]["seqno"] is None and incomplete:
            names = ", ".join(sorted(incomplete))
            status = f"{NO_COMPLETE_COPY}. To start with an empty database, delete the PVC and the Pod of {names}"
        elif has_only_outdated_data(positions):
            names = ", ".join(name for name in members if positions[name]["seqno"] is None)
            status = f"{ONLY_OUTDATED}. Unless MariaDB reports DataReplaced, delete the PVC and the Pod of {names}"
        elif winner == own_name and len(members) == 1 and time.monotonic() < trust_count_at:
            status = "Waiting up to two minutes for other members, which may have newer data"
            status += " because this member was not the last to shut down"
        elif winner == own_name:
            return "bootstrap"
        else:
            status = f"Waiting for {winner}, which has the newest data, to bootstrap the Galera cluster"
        report_status(status)
        time.sleep(1)
    return None


def install_database() -> None:
    """Initializes an empty database under a temporary name, so an interruption leaves no partial data directory."""
    shutil.rmtree(f"{DATA_DIR}.new", ignore_errors=True)
    options = [f"--datadir={DATA_DIR}.new", "--skip-test-db", "--auth-root-authentication-method=normal"]
    subprocess.run(["mariadb-install-db", defaults_option, *options], check=True)
    os.rename(f"{DATA_DIR}.new", DATA_DIR)


def to_host(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def prepare_start(mode: str, position: Position) -> Iterator[str]:
    """Prepares the data directory for the mode 'bootstrap' or 'join', and yields the wsrep options of mariadbd."""
    yield f"--wsrep-node-name={own_name}"
    yield f"--wsrep-node-address={to_host(own_address)}"
    if position.get("uuid", NIL_UUID) != NIL_UUID:
        yield f"--wsrep-start-position={position['uuid']}:{position['seqno']}"
    if mode == "bootstrap":
        if position["seqno"] is None:
            install_database()
        grastate = f"{DATA_DIR}/grastate.dat"
        if os.path.exists(grastate):
            with open(grastate) as file:
                text = file.read().replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1")
            with open(grastate, "w") as file:
                file.write(text)
        yield "--wsrep-new-cluster"
        yield "--wsrep-cluster-address=gcomm://"
        return
    os.makedirs(DATA_DIR, exist_ok=True)
    synced = [peer for peer in peers.values() if peer["synced"]]
    yield f"--wsrep-cluster-address=gcomm://{','.join(to_host(peer['address']) for peer in synced)}"
    # The trailing comma allows any other donor, so the writer is used only as a last resort.
    yield f"--wsrep-sst-donor={','.join(peer['name'] for peer in synced if not peer['writer'])},"


class SqlSession:
    """A long-running `mariadb` client. Starting one client per query would use more CPU than the rest of the agent."""

    client: Any = None

    def __init__(self, server: subprocess.Popen[bytes]) -> None:
        self.server = server

    def query(self, statements: str) -> list[list[str]] | None:
        """Returns the result rows and a final `read_only` row. Returns None if there is no response within 5 s."""
        if self.client is None or self.client.poll() is not None:
            options = ["--batch", "--skip-column-names", "--unbuffered", "--force"]
            command = ["mariadb", f"--defaults-file={CONFIG_DIR}/local.cnf", *options]
            pipe = subprocess.PIPE
            self.client = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL)
        output, deadline = b"", time.monotonic() + 5
        try:
            # The last row marks the end of the output. A member without quorum also accepts this statement.
            self.client.stdin.write(f"{statements};SELECT 'read_only', @@read_only;\n".encode())
            self.client.stdin.flush()
            while b"read_only\t" not in output:
                if not select.select([self.client.stdout], [], [], 0.2)[0]:
                    if self.server.poll() is None and time.monotonic() < deadline:
                        continue
                    raise TimeoutError
                chunk = os.read(self.client.stdout.fileno(), 65536)
                if not chunk:
                    raise EOFError
                output += chunk
        except (OSError, EOFError):
            self.client.kill()
            self.client.wait()
            self.client = None
            return None
        return [line.split("\t") for line in output.decode().splitlines()]


def elect_writer(rows: list[list[str]] | None) -> bool:
    """Updates `state` from the wsrep status variables. Returns True if this member is in the primary component.

    The writer keeps its role while it is synced. Its successor is the member that has been synced the longest. A
    read-only member is the writer only if all members are read-only, so that clients can still read.
    """
    global current_view
    status = dict(row for row in rows or [] if len(row) == 2)
    is_primary = status.get("wsrep_cluster_status") == "Primary" and status.get("wsrep_ready") == "ON"
    # State 4 is Synced. A donor passes through the states 2 and 3, and can keep serving its clients.
    synced = is_primary and (
        status["wsrep_local_state"] == "4" or (state["synced"] and status["wsrep_local_state"] in "23")
    )
    if synced and not state["synced"]:
        state["uuid"] = status["wsrep_cluster_state_uuid"]
        state["since"] = int(status["wsrep_cluster_conf_id"])
    if current_view != status.get("wsrep_cluster_conf_id"):
        # Poll again, so that a peer that has left is not counted in place of an unreachable one.
        current_view = status.get("wsrep_cluster_conf_id")
        poll_peers()
    others = [peer for peer in peers.values() if peer["phase"] == "running"]
    # MariaDB 12 returns a word instead of a number.
    read_only = status.get("read_only", "0") not in ("0", "OFF")
    candidates = [peer for peer in others if peer["synced"] and not peer["leaving"]]
    writable = [peer for peer in candidates if not peer.get("read_only")]
    rivals = [(p["since"], p["name"], p["writer"]) for p in candidates if p["writer"] or read_only or p in writable]
    own_rank = (state["since"], own_name)
    # Of two writers, the one that became synced later wins, because it took over while the other one was absent.
    remains_writer = state["writer"] and not any(writer and (since, name) > own_rank for since, name, writer in rivals)
    is_first = not any(writer or (since, name) < own_rank for since, name, writer in rivals)
    # A takeover requires a response from every member of the view, because any of them could be the current writer.
    all_reachable = len(others) + 1 >= int(status.get("wsrep_cluster_size", 0))
    state["size"] = int(status.get("wsrep_cluster_size", 0))
    is_eligible = synced and not state["leaving"] and not (read_only and writable)
    is_writer = is_eligible and (remains_writer or (is_first and all_reachable))
    publish_role(synced=synced, writer=is_writer, read_only=read_only)
    return is_primary


def publish_role(**changes: Any) -> None:
    """Updates `state`. If this member is the writer, also releases the delayed health checks."""
    state.update(changes)
    if state["writer"]:
        elected.set()
    else:
        elected.clear()


def is_dropped() -> bool:
    """Returns True if the synced peers form a complete cluster without this member. A joiner counts in their size."""
    sizes = [peer.get("size") for peer in peers.values() if peer["synced"]]
    return set(sizes) == {len(sizes)}


def kill_client_sessions(session: SqlSession, condition: str = "TRUE") -> None:
    """Disconnects the remote clients whose row in the process list matches the SQL `condition`."""
    rows = session.query(
        "SELECT 'session', id, 1 FROM information_schema.processlist "
        f"WHERE host NOT LIKE 'localhost%' AND host <> '' AND user <> 'system user' AND {condition}"
    )
    ids = [row[1] for row in rows or [] if row[0] == "session"]
    if ids:
        session.query(";".join(f"KILL {each}" for each in ids))


def run_server(mode: str, position: Position) -> tuple[bool, int]:
    """Supervises mariadbd until it exits. Returns whether the member was ever synced, and the exit code."""
    server = subprocess.Popen([*mariadbd, f"--init-file={CONFIG_DIR}/init.sql", *prepare_start(mode, position)])
    session, was_synced, stop_at = SqlSession(server), False, None
    # Each counter is a number of consecutive checks.
    non_primary_checks = unresponsive_checks = dropped_checks = 0
    state.update(phase="running")
    while server.poll() is None:
        time.sleep(0.5)
        rows = session.query(
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_cluster_status', 'wsrep_local_state', "
            "'wsrep_cluster_size', 'wsrep_cluster_conf_id', 'wsrep_cluster_state_uuid', "
            "'Innodb_row_lock_current_waits', 'Threads_connected')"
        )
        is_primary = elect_writer(rows)
        was_synced |= state["synced"]
        if state["synced"]:
            report_status(READ_ONLY if state["read_only"] else "Ready")
        elif rows is None:
            starting = RECEIVING_SST if mode == "join" and position["seqno"] is None else "MariaDB is starting"
            report_status("MariaDB is not responding" if was_synced else starting)
        else:
            is_syncing = is_primary or ["wsrep_local_state", "1"] in rows
            report_status("Synchronizing with the other Galera members" if is_syncing else NO_QUORUM)
        if not state["writer"] and rows is not None and ["Threads_connected", "1"] not in rows:
            # No client may keep writing to a member that is not the writer. One connection belongs to the agent.
            kill_client_sessions(session)
        elif rows is not None and ["Innodb_row_lock_current_waits", "0"] not in rows:
            kill_client_sessions(session, IS_IDLE_LOCK_HOLDER)
        unresponsive_checks = unresponsive_checks + 1 if rows is None and was_synced else 0
        if unresponsive_checks == 36:
            # Each check has timed out after five seconds, so the server has hung for three minutes.
            server.kill()
        non_primary_checks = 0 if is_primary or rows is None else non_primary_checks + 1
        dropped_checks = dropped_checks + 1 if non_primary_checks and is_dropped() else 0
        if dropped_checks == 60:
            # After a failed incremental state transfer, Galera leaves the cluster but mariadbd keeps running.
            server.kill()
        waiting = [peer for peer in peers.values() if peer["phase"] == "waiting"]
        # Without quorum, the server must stop to break a deadlock. Either restarted peers wait for its position while
        # it waits for them, or it waits for a member that a scale-down has removed.
        must_restart = (
            non_primary_checks > 30
            and (waiting or member_count() == 1)
            and len(peers) + 1 >= member_count()
            and not any(peer["synced"] for peer in peers.values())
        )
        if (state["leaving"] or must_restart) and stop_at is None:
            # The delay gives a peer time to take over as the writer.
            stop_at = time.monotonic() + (3 if state["synced"] and peers else 0)
        if stop_at is not None and time.monotonic() >= stop_at:
            server.terminate()
            server.wait()
    publish_role(phase="starting", synced=False, writer=False)
    return was_synced, server.returncode


def handle_sigterm(*_: Any) -> None:
    state["leaving"] = True


if __name__ == "__main__":
    providers = [path for lib in ("lib", "lib64") for path in glob.glob(f"/usr/{lib}/galera*/libgalera_smm.so")]
    # mariadbd passes the resolved path of this file to the SST scripts. In a Secret volume, the kubelet deletes that
    # path when the Secret changes, and the member could no longer be a donor.
    defaults_option = "--defaults-file=" + shutil.copyfile(f"{CONFIG_DIR}/my.cnf", "/run/mysqld/my.cnf")
    mariadbd = ["mariadbd", defaults_option, f"--wsrep-provider={providers[0]}"]
    own_address = str(socket.getaddrinfo(own_name, None, ADDRESS_FAMILY)[0][4][0])
    # All members share one certificate, which does not contain their addresses.
    client_tls = ssl.create_default_context(cafile=f"{CONFIG_DIR}-transport/ca.crt")
    client_tls.check_hostname = False
    signal.signal(signal.SIGTERM, handle_sigterm)
    threading.Thread(target=StateServer(("", AGENT_PORT), StateHandler).serve_forever, daemon=True).start()
    threading.Thread(target=poll_peers_forever, daemon=True).start()
    failures = 0
    while not state["leaving"]:
        report_status("MariaDB is starting")
        position = recover_position()
        mode = elect_bootstrap_node(position)
        if mode is None:
            break
        report_status("Bootstrapping the Galera cluster" if mode == "bootstrap" else "Joining the Galera cluster")
        was_synced, exit_code = run_server(mode, position)
        failures = 0 if was_synced else failures + 1
        # Exit so that Kubernetes reports the failure and applies its restart backoff.
        if failures == 5:
            sys.exit(exit_code if exit_code > 0 else 1)
