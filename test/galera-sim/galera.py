"""What MariaDB with Galera does, as far as members can tell: who is in the cluster, who may write, and what is in whose data."""
from program import Files, home

nobody = '00000000-0000-0000-0000-000000000000'
data = f'{home}/data'


class Wrong(Exception):
    """What must never be."""


class Write:
    """The newest of a history."""

    def __init__(self, before=None):
        self.before, self.seqno = before, before.seqno + 1 if before else 0

    def has(self, other):
        write = self
        while write.seqno > other.seqno:
            write = write.before
        return write is other


class Volume(Files):
    uuid, newest = nobody, None

    def install(self, command):
        place = next(each for each in command if each.startswith('--datadir=')).split('=')[1]
        self.fill(place, nobody, Write())

    def fill(self, place, uuid, newest):
        self.texts[f'{place}/ibdata1'] = ''
        self.uuid, self.newest = uuid, newest

    def position(self):
        return f'{self.uuid}:{-1 if self.uuid == nobody else self.newest.seqno}'

    def save(self, seqno, is_alone):
        text = f'uuid: {self.uuid}\nseqno: {seqno}\nsafe_to_bootstrap: {int(is_alone)}\n'
        self.texts[f'{data}/grastate.dat'] = text

    def is_incomplete(self):
        """Returns True if the member has started to join a cluster and has no complete copy of the data."""
        return bool(self.under(data)) and not self.holds()

    def holds(self):
        return f'{data}/ibdata1' in self.texts and f'{data}/sst_in_progress' not in self.texts


class View:
    """Who see each other. is_past: most of them have gone on without the rest."""
    is_past = False

    def __init__(self, number, members, is_primary):
        self.number, self.members, self.is_primary = number, members, is_primary


class Server:
    """One run of mariadbd. view: whom it sees; primary: the last view in which it could write."""

    def __init__(self, group, pod, command):
        self.group, self.pod, self.volume, self.clock = group, pod, pod.volume, group.clock
        options = dict(each.split('=', 1) for each in command if '=' in each)
        self.begins = '--wsrep-new-cluster' in command
        self.addresses = options['--wsrep-cluster-address'][len('gcomm://'):].split(',')
        self.donors = options.get('--wsrep-sst-donor', '').split(',')
        self.position = options.get('--wsrep-start-position')
        self.returncode, self.view, self.primary, self.newest = None, None, None, None
        self.is_out = False
        self.state, self.is_fed, self.silent_until, self.gone = '1', False, 0, []
        self.clock.after(pod.takes('start'), self.open)

    def __repr__(self):
        return self.pod.name

    # What the program does with it.

    def poll(self):
        return self.returncode

    def wait(self, timeout=None):
        while self.returncode is None:
            self.clock.sleep(0.1)

    def kill(self):
        self.end(-9)

    def terminate(self):
        self.clock.after(self.pod.takes('end'), lambda: self.end(0))

    def is_open(self):
        return self.returncode is None and self.view is not None and self.volume.holds()

    def is_silent(self):
        return self.silent_until > self.clock.now

    def status(self):
        is_primary = self.view.is_primary and self.state != '1'
        return {
            'wsrep_cluster_conf_id': self.view.number if self.view.is_primary else 2**64 - 1,
            'wsrep_cluster_size': len(self.view.members),
            'wsrep_cluster_state_uuid': self.volume.uuid,
            'wsrep_cluster_status': 'Primary' if is_primary else 'non-Primary',
            'wsrep_local_state': self.state if is_primary else '01'[self.is_fed],
            'wsrep_ready': 'ON' if is_primary else 'OFF',
        }

    # What it does.

    def open(self):
        if self.returncode is not None:
            return
        if self.volume.holds() and self.volume.uuid != nobody and self.position != self.volume.position():
            raise Wrong(f'{self} goes on from {self.position}, and its data stands at {self.volume.position()}')
        self.newest = self.volume.newest
        if self.begins:
            self.group.begin(self)
            return
        # pc.wait_prim_timeout; then sst-initial-timeout, for it asks for a copy for ever also where nobody can give one.
        self.clock.after(30, lambda: self.primary or self.end(1))
        self.clock.after(300, lambda: self.is_fed or self.volume.holds() or self.end(1))
        self.connect()

    def connect(self):
        if self.returncode is not None:
            return
        if any(other.pod.address in self.addresses and self.reaches(other) for other in self.group.servers):
            self.group.servers.append(self)
            self.group.changes(0.3)
        else:
            self.clock.after(1, self.connect)

    def end(self, code):
        if self.returncode is not None:
            return
        self.returncode = code
        if self not in self.group.servers:
            return
        self.group.servers.remove(self)
        if code == 0 and self.view:
            if self.state != '1':
                self.volume.newest = self.newest
                self.volume.save(self.newest.seqno, self.primary and self.primary.members == [self])
            for other in self.view.members:
                if self.reaches(other, leaves=True):
                    other.gone.append(self)
        self.group.changes(0.1 if code == 0 else 3)

    def reaches(self, other, leaves=False):
        return other is self or not (self.is_out or other.is_out) and (
            (leaves or self.is_there()) and other.is_there() and self.pod.hears(other.pod) and other.pod.hears(self.pod)
        )

    def is_there(self):
        return self.returncode is None and self.pod.process.still_until <= self.clock.now

    def can_write(self):
        return self.is_open() and not self.is_silent() and self.is_there() and self.view.is_primary and self.state != '1'


class Group:
    """All servers that have found another one, or begun."""

    def __init__(self, world):
        self.world, self.clock, self.servers, self.quiet_at, self.answered = world, world.clock, [], 0, None
        # The UUID of the cluster that was bootstrapped last.
        self.uuid = None

    def start(self, pod, command):
        return Server(self, pod, command)

    def begin(self, server):
        for other in self.servers:
            last = other.primary
            if last is None:
                continue
            running = [each for each in last.members if each.returncode is None]
            if self.is_most(running, other.gone, last) if other.view is last else len(running) == len(last.members):
                raise Wrong(f'{server} begins a cluster while that of {running} serves, or may again')
        if self.answered and not server.newest.has(self.answered):
            raise Wrong(f'{server} begins at {server.newest.seqno}, and what was answered ends at {self.answered.seqno}')
        if server.volume.uuid == nobody:
            server.volume.uuid = f'{self.world.random.getrandbits(128):032x}'
            server.volume.uuid = '-'.join(server.volume.uuid[a:b] for a, b in ((0, 8), (8, 12), (12, 16), (16, 20), (20, 32)))
        self.uuid = server.volume.uuid
        self.servers.append(server)
        server.state = '4'
        self.see(View(1, [server], True), [server])

    @staticmethod
    def is_most(members, gone, last):
        """Of the last that could write; who has left in order is not missed."""
        left = [each for each in last.members if each in gone]
        return 2 * len(members) + len(left) > len(last.members)

    def changes(self, seconds):
        """Who is in the cluster is agreed on anew once nothing more changes."""
        self.quiet_at = max(self.quiet_at, self.clock.now + seconds)
        self.clock.at(self.quiet_at, self.regroup)

    def regroup(self):
        if self.clock.now < self.quiet_at:
            return
        rest = [server for server in self.servers if server.is_there()]
        while rest:
            part = [rest.pop(0)]
            for server in part:
                near = [other for other in rest if other.reaches(server)]
                part += near
                rest = [other for other in rest if other not in near]
            self.form(part)

    def form(self, part):
        if all(server.view is part[0].view for server in part) and part[0].view and len(part[0].view.members) == len(part):
            return
        now = [server.view for server in part if server.view and server.view.is_primary and not server.view.is_past]
        if any(view is not now[0] for view in now):
            raise Wrong(f'two clusters meet: {[view.members for view in now]}')
        last = max(now or [server.primary for server in part if server.primary], key=lambda view: view.number, default=None)
        there = [server for server in part if last and server.primary is last]
        is_primary = self.is_most(there, there[0].gone, last) if now else last is not None and len(there) == len(last.members)
        if is_primary:
            last.is_past = True
        self.see(View(last.number + 1 if last else 0, part, is_primary), there)

    def see(self, view, there):
        self.world.note('galera', 'Primary' if view.is_primary else 'non-Primary', view.number, view.members)
        for server in view.members:
            server.view = view
            if not view.is_primary:
                continue
            server.primary, server.gone = view, []
            if server not in there:
                server.state = '1'
            if server.state == '1':
                self.clock.after(0.2, lambda server=server: self.bring_up(server))
            else:
                server.volume.newest = server.newest
                server.volume.save(-1, len(view.members) == 1)

    def bring_up(self, server):
        """By what it has missed, or by a copy of all."""
        if server.returncode is not None or server.state != '1' or server.is_fed or not server.view.is_primary:
            return
        able = [other for other in server.view.members if other.state == '4' and other.reaches(server)]
        if not able:
            self.clock.after(1, lambda: self.bring_up(server))
            return
        donor = min(able, key=lambda other: (other.pod.name not in server.donors, other.pod.name))
        volume, is_copy = server.volume, server.volume.uuid != donor.volume.uuid or not server.volume.holds()
        server.is_fed, donor.state = True, '2'
        if is_copy and volume.holds() and volume.uuid not in self.world.discarded:
            raise Wrong(f'{server} overwrites the data of cluster {volume.uuid} with that of cluster {donor.volume.uuid}')
        if is_copy:
            volume.texts.update({f'{data}/sst_in_progress': '', f'{data}/ibdata1': ''})
        elif not donor.newest.has(server.newest):
            raise Wrong(f'{server} has other data than {donor}, and both take it for the same')

        def done():
            donor.state = '4' if donor.state == '2' else donor.state
            server.is_fed = False
            if server.returncode is not None:
                return
            if not server.reaches(donor) or server not in donor.view.members or not donor.view.is_primary:
                server.end(1)
                return
            volume.remove(f'{data}/sst_in_progress')
            volume.fill(data, donor.volume.uuid, donor.newest)
            server.newest, server.state = donor.newest, '4'
            volume.save(-1, False)

        self.clock.after(server.pod.takes('copy' if is_copy else 'catchup'), done)

    def give_up(self):
        """A volume is lost: what is in the data of others is all there is."""
        kept = [pod.volume.newest for pod in self.world.members() if pod.volume.holds() and pod.volume.uuid == self.uuid]
        if self.answered and not any(newest and newest.has(self.answered) for newest in kept):
            self.answered = max((newest for newest in kept if newest), key=lambda newest: newest.seqno, default=None)

    def write(self, server):
        """By a client, which is answered or not."""
        near = [other for other in server.view.members if other.view is server.view and other.reaches(server)] if server.can_write() else []
        if not near or any(other not in near and other not in server.gone for other in server.view.members):
            return
        newest = Write(server.newest)
        if self.answered and not newest.has(self.answered):
            raise Wrong(f'{server} writes {newest.seqno} without what was answered before')
        self.answered = newest
        for other in server.view.members:
            if other.state != '1':
                other.newest = newest
                # Others have it, and bring it into their data a little later.
                if other is server or self.world.random.random() < 0.5:
                    other.volume.newest = newest
