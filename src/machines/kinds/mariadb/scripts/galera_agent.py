/**
 * The Python agent that starts and supervises MariaDB in each Galera Pod. It joins a running cluster if the local data
 * is compatible. It bootstraps a cluster only after the members have reported their positions, so that the newest data
 * is used. The agents communicate only with each other and do not depend on the operator or the API server.
 */
export const galeraAgentScript = String.raw`"""One server of a Galera cluster: finds where its data stands at each start, agrees with the others on who begins, and tells
whether it is the one that is written to. The others are asked for what they say of themselves, and nobody else is."""
import concurrent.futures, glob, http.client, http.server, json, os, re, select, shutil, signal, socket, ssl, subprocess, sys, threading, time

etc, home = '/etc/mariadb', '/var/lib/mysql'
data = f'{home}/data'
port = 4569
me = socket.gethostname()
nobody = '00000000-0000-0000-0000-000000000000'
# What others are told. since: the number of the view in which it became able to be written to.
state = {'name': me, 'phase': 'starts', 'position': None, 'able': False, 'writer': False, 'leaving': False, 'since': 0}
peers, looked, view = {}, 0, None
told, said = '/run/mysqld/state', None
pool = concurrent.futures.ThreadPoolExecutor(8)

# Status messages. test/e2e/ha/galera.test.ts looks them up by name.
MEMBER_MISSING = 'all members must be reachable to determine which one has the newest data'
NO_QUORUM = 'No quorum: this member cannot reach a majority of the Galera cluster'
RECEIVING_SST = 'Receiving a full copy of the data (SST) from another member'
OTHER_CLUSTER = 'This member has the data of a different Galera cluster'
NO_COMPLETE_COPY = 'No Galera member has a complete copy of the data'


def say(sentence):
    """For people and for the probes, which succeed only if the status is Ready."""
    global said
    if sentence == said:
        return
    said = sentence
    with open(f'{told}.new', 'w') as new:
        new.write(sentence)
    os.rename(f'{told}.new', told)
    print(f'galera-agent: {sentence}', flush=True)


class Answers(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    timeout = 30

    def do_GET(self):
        body = json.dumps(state).encode()
        self.send_response(200 if self.path == '/' or state['writer'] else 503)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    """The handshake is made by the thread of the connection: who begins one and says nothing keeps nobody waiting."""
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)

    def finish_request(self, request, address):
        request.settimeout(5)
        with self.tls.wrap_socket(request, server_side=True) as secured:
            self.RequestHandlerClass(secured, address, self)

    def handle_error(self, *_):
        pass


def ask(address):
    connection = http.client.HTTPSConnection(address, port, timeout=1.5, context=trusted)
    try:
        connection.request('GET', '/')
        return {**json.loads(connection.getresponse().read()), 'address': address}
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def addresses():
    try:
        return sorted({entry[4][0] for entry in socket.getaddrinfo(os.environ['MEMBERS'], port, type=socket.SOCK_STREAM)})
    except OSError:
        return []


def look():
    """Two threads do: what was asked for last counts."""
    global peers, looked
    begun = time.monotonic()
    found = {each['name']: each for each in pool.map(ask, addresses()) if each is not None and each['name'] != me}
    if begun >= looked:
        peers, looked = found, begun


def watch():
    while True:
        look()
        if os.path.exists(told):
            os.utime(told)
        time.sleep(1)


def count():
    """How many there are to be, or are."""
    with open(f'{etc}-members/count') as file:
        return max(int(file.read()), len(peers) + 1)


def find():
    """Where the data stands; always found anew, for a position from before the last run makes copies that differ."""
    if not os.path.exists(f'{data}/ibdata1') or os.path.exists(f'{data}/sst_in_progress'):
        # The directory exists only if this member has joined a cluster before.
        return {'seqno': None, 'incomplete': os.path.exists(data)}
    log = '/tmp/recover.log'
    if os.path.exists(log):
        os.remove(log)
    beside = ['--skip-networking', '--socket=/tmp/recover.sock', '--pid-file=/tmp/recover.pid', f'--log-error={log}']
    subprocess.run([*program, '--wsrep-recover', '--wsrep-cluster-address=gcomm://', *beside], check=False)
    with open(log) as file:
        said = file.read()
    found = re.findall(r'Recovered position: ([0-9a-f-]{36}):(-?[0-9]+)', said)
    if not found:
        print(said[-4000:], flush=True)
        return {'seqno': -1, 'unknown': True}
    uuid, seqno = found[-1]
    return {'uuid': uuid, 'seqno': -1 if uuid == nobody else int(seqno), 'last': uuid != nobody and was_last()}


def read_optional(path):
    try:
        with open(path) as file:
            return file.read()
    except FileNotFoundError:
        return ''


def was_last():
    """Returns True if this member was the last one to shut down, so no other member has newer data."""
    return 'safe_to_bootstrap: 1' in read_optional(f'{data}/grastate.dat')


def local_cluster(position):
    """Returns the UUID of the cluster that wrote the local data: all zeros for a standalone server, None if there is no data."""
    saved = re.findall(r'uuid: +([0-9a-f-]{36})', read_optional(f'{data}/grastate.dat'))
    return next((uuid for uuid in [position.get('uuid'), *saved] if uuid not in (None, nobody)), position.get('uuid'))


def without_discarded(table):
    """Treats data that the user has discarded as absent, provided that another member has other data."""
    if all(position['seqno'] is None or position.get('discarded') for position in table.values()):
        return table
    return {name: {'seqno': None} if position.get('discarded') else position for name, position in table.items()}


def newest(table):
    """Who has all that any of them has; of equals the last to leave, which asks nobody, or else the first. None where nobody can tell."""
    full = {name: position for name, position in table.items() if position['seqno'] is not None}
    if len(full) > 1 and (len({position.get('uuid') for position in full.values()}) > 1 or any(p.get('unknown') or p['uuid'] == nobody for p in full.values())):
        return None
    return min(full or table, key=lambda name: (-(table[name]['seqno'] or 0), not table[name].get('last'), name))


def agree(position):
    """Waits until a cluster is there to be joined, or until all say where they stand: then one of them begins it."""
    state.update(phase='waits', position=position)
    # It was with others before, and not the last of them; their number, as it is mounted here, may be a minute old.
    was_with_others = position.get('uuid', nobody) != nobody and not position.get('last')
    sure_at = time.monotonic() + (120 if was_with_others else 0)
    # A volume that was restored from a snapshot can wrongly claim to be the last, so the other members get time to report.
    trust_last_at = time.monotonic() + 120
    own = local_cluster(position)
    how_to_discard = f'To overwrite the data on this member, annotate the MariaDB with openstack.k8s.io/discard-cluster-data={own}'
    while not state['leaving']:
        position['discarded'] = own == read_optional(f'{etc}-members/discard').strip()
        look()
        running = {peer['uuid'] for peer in peers.values() if peer['able']}
        # Joining a different cluster replaces the local data through a state snapshot transfer (SST).
        if running and (own is None or running == {own} or position['discarded']):
            return 'join'
        table = {me: position, **{name: peer['position'] for name, peer in peers.items() if peer['phase'] == 'waits'}}
        names = [f'{me.rsplit("-", 1)[0]}-{ordinal}' for ordinal in range(count())]
        missing = [name for name in names if name not in table]
        first = newest(without_discarded(table))
        incomplete = [name for name, each in table.items() if each.get('incomplete')]
        if running:
            say(f'{OTHER_CLUSTER} ({own}) than the running members ({", ".join(running)}). {how_to_discard}')
        elif missing and not (position.get('last') and first == me and time.monotonic() >= trust_last_at):
            busy = [name for name in missing if name in peers]
            say(f'Waiting for {", ".join(missing)}: ' + ('startup is in progress' if busy else MEMBER_MISSING))
        elif first is None:
            histories = {name: each.get('uuid', 'unreadable') for name, each in table.items() if each['seqno'] is not None}
            say(f'The members have the data of different Galera clusters: {json.dumps(histories, sort_keys=True)}' + (f'. {how_to_discard}' if own else ''))
        elif table[first]['seqno'] is None and incomplete:
            say(f'{NO_COMPLETE_COPY}. To start with an empty database, delete the PVC and the Pod of {", ".join(sorted(incomplete))}')
        elif first == me and len(names) == 1 and time.monotonic() < sure_at:
            say('Waiting up to two minutes for other members, which may have newer data because this member was not the last to shut down')
        elif first == me:
            return 'begin'
        else:
            say(f'Waiting for {first}, which has the newest data, to bootstrap the Galera cluster')
        time.sleep(1)
    return None


def install():
    """The directory appears whole or not at all."""
    shutil.rmtree(f'{data}.new', ignore_errors=True)
    subprocess.run(['mariadb-install-db', program[1], f'--datadir={data}.new', '--skip-test-db', '--auth-root-authentication-method=normal'], check=True)
    os.rename(f'{data}.new', data)


def options(part, position):
    yield f'--wsrep-node-name={me}'
    yield f'--wsrep-node-address={socket.gethostbyname(me)}'
    if position.get('uuid', nobody) != nobody:
        yield f'--wsrep-start-position={position["uuid"]}:{position["seqno"]}'
    if part == 'begin':
        if position['seqno'] is None:
            install()
        file = f'{data}/grastate.dat'
        if os.path.exists(file):
            with open(file) as known:
                text = known.read().replace('safe_to_bootstrap: 0', 'safe_to_bootstrap: 1')
            with open(file, 'w') as new:
                new.write(text)
        yield '--wsrep-new-cluster'
        yield '--wsrep-cluster-address=gcomm://'
        return
    os.makedirs(data, exist_ok=True)
    able = [peer for peer in peers.values() if peer['able']]
    yield f'--wsrep-cluster-address=gcomm://{",".join(peer["address"] for peer in able)}'
    # Whoever is written to gives a copy only where there is nobody else.
    yield f'--wsrep-sst-donor={",".join(peer["name"] for peer in able if not peer["writer"])},'


class Session:
    """One connection to the server, kept open: a program for each question would cost more than all else here."""
    client = None

    def __init__(self, server):
        self.server = server

    def ask(self, statements):
        """Name → value of what SHOW STATUS said; None where there was no answer."""
        if self.client is None or self.client.poll() is not None:
            command = ['mariadb', f'--defaults-file={etc}/local.cnf', '--batch', '--skip-column-names', '--unbuffered', '--force']
            self.client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        said, end = b'', time.monotonic() + 5
        try:
            self.client.stdin.write(f"{statements};SHOW GLOBAL STATUS LIKE 'Uptime';\n".encode())
            self.client.stdin.flush()
            while b'Uptime\t' not in said:
                if not select.select([self.client.stdout], [], [], 0.2)[0]:
                    if self.server.poll() is None and time.monotonic() < end:
                        continue
                    raise TimeoutError
                more = os.read(self.client.stdout.fileno(), 65536)
                if not more:
                    raise EOFError
                said += more
        except (OSError, EOFError):
            self.client.kill()
            self.client.wait()
            self.client = None
            return None
        return [line.split('\t') for line in said.decode().splitlines()]


def judge(rows):
    """Whether it can be written to, and whether it is the one that is."""
    global view
    status = dict(row for row in rows or [] if len(row) == 2)
    is_primary = status.get('wsrep_cluster_status') == 'Primary' and status.get('wsrep_ready') == 'ON'
    # 4: synced. 2 and 3: it gives a copy, or has; that takes nothing from those that were served before.
    able = is_primary and (status['wsrep_local_state'] == '4' or (state['able'] and status['wsrep_local_state'] in '23'))
    if able and not state['able']:
        state['uuid'] = status['wsrep_cluster_state_uuid']
        state['since'] = int(status['wsrep_cluster_conf_id'])
    if view != status.get('wsrep_cluster_conf_id'):
        # Who was heard of before may be no more, and is not to be counted for one that is not heard of.
        view = status.get('wsrep_cluster_conf_id')
        look()
    others = [peer for peer in peers.values() if peer['phase'] == 'runs']
    rivals = [(peer['since'], peer['name'], peer['writer']) for peer in others if peer['able'] and not peer['leaving']]
    mine = (state['since'], me)
    # Of two that are written to the later one stays: it had heard that the other was away.
    stays = state['writer'] and not any(writer and (since, name) > mine for since, name, writer in rivals)
    is_first = not any(writer or (since, name) < mine for since, name, writer in rivals)
    # Who takes over has to have heard of everybody that is in the cluster: the one that was written to may be among them.
    all_known = len(others) + 1 >= int(status.get('wsrep_cluster_size', 0))
    state['size'] = int(status.get('wsrep_cluster_size', 0))
    state.update(able=able, writer=able and not state['leaving'] and (stays or is_first and all_known))
    return is_primary


def is_left_out():
    """Others serve, and are all that their cluster counts: one that is being brought up to date would be counted."""
    sizes = [peer.get('size') for peer in peers.values() if peer['able']]
    return set(sizes) == {len(sizes)}


def end_sessions(session):
    """Nobody goes on writing where others do not."""
    rows = session.ask("SELECT 'session', id, 1 FROM information_schema.processlist WHERE host NOT LIKE 'localhost%' AND host <> '' AND user <> 'system user'")
    ids = [row[1] for row in rows or [] if row[0] == 'session']
    if ids:
        session.ask(';'.join(f'KILL {each}' for each in ids))


def run(part, position):
    """Until the server ends. Whether it was able to be written to."""
    server = subprocess.Popen([*program, f'--init-file={etc}/init.sql', *options(part, position)])
    session, was_able, cut_off, silent, left_out, ending = Session(server), False, 0, 0, 0, None
    state.update(phase='runs')
    while server.poll() is None:
        time.sleep(0.5)
        rows = session.ask("SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_cluster_status', 'wsrep_local_state', 'wsrep_cluster_size', 'wsrep_cluster_conf_id', 'wsrep_cluster_state_uuid')")
        is_primary = judge(rows)
        was_able |= state['able']
        if state['able']:
            say('Ready')
        elif rows is None:
            is_empty = part == 'join' and position['seqno'] is None
            say('MariaDB is not responding' if was_able else RECEIVING_SST if is_empty else 'MariaDB is starting')
        else:
            say('Synchronizing with the other Galera members' if is_primary or ['wsrep_local_state', '1'] in rows else NO_QUORUM)
        if not state['writer'] and rows is not None:
            end_sessions(session)
        silent = silent + 1 if rows is None and was_able else 0
        if silent == 36:
            # Of five seconds each: it never answers again.
            server.kill()
        cut_off = 0 if is_primary or rows is None else cut_off + 1
        left_out = left_out + 1 if cut_off and is_left_out() else 0
        if left_out == 60:
            # Where catching up has failed, Galera leaves the cluster and never asks again, while the server runs on.
            server.kill()
        waiting = [peer for peer in peers.values() if peer['phase'] == 'waits']
        # Those that were started anew wait to hear where it stands, and it waits for them; or for one that is to be no more.
        is_needed = cut_off > 30 and (waiting or count() == 1) and len(peers) + 1 >= count() and not any(peer['able'] for peer in peers.values())
        if (state['leaving'] or is_needed) and ending is None:
            ending = time.monotonic() + (3 if state['able'] and peers else 0)
        if ending is not None and time.monotonic() >= ending:
            server.terminate()
            server.wait()
    state.update(phase='starts', able=False, writer=False)
    return was_able, server.returncode


def leave(*_):
    state['leaving'] = True


if __name__ == '__main__':
    provider = [file for place in ('lib', 'lib64') for file in glob.glob(f'/usr/{place}/galera*/libgalera_smm.so')]
    # mariadbd passes the resolved path of this file to the SST scripts. In a Secret volume, the kubelet deletes that path
    # when the Secret changes, and the member could no longer be a donor.
    config = shutil.copyfile(f'{etc}/my.cnf', '/run/mysqld/my.cnf')
    program = ['mariadbd', f'--defaults-file={config}', f'--wsrep-provider={provider[0]}']
    trusted = ssl.create_default_context(cafile=f'{etc}-transport/ca.crt')
    trusted.check_hostname = False
    Server.tls.load_cert_chain(f'{etc}-transport/tls.crt', f'{etc}-transport/tls.key')
    signal.signal(signal.SIGTERM, leave)
    threading.Thread(target=Server(('', port), Answers).serve_forever, daemon=True).start()
    threading.Thread(target=watch, daemon=True).start()
    failures = 0
    while not state['leaving']:
        say('MariaDB is starting')
        position = find()
        part = agree(position)
        if part is None:
            break
        say('Bootstrapping the Galera cluster' if part == 'begin' else 'Joining the Galera cluster')
        was_able, code = run(part, position)
        failures = 0 if was_able else failures + 1
        # Kubernetes tells of it, and waits longer each time.
        if failures == 5:
            sys.exit(code if code > 0 else 1)
`;
