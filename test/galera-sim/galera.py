"""A model of MariaDB with Galera: cluster membership, quorum, state transfers and the write history on each volume."""

from uuid import UUID

from agent import VOLUME_PATH, FileSystem

NIL_UUID = "00000000-0000-0000-0000-000000000000"
DATA_DIR = f"{VOLUME_PATH}/data"

# Values of wsrep_local_state.
JOINING, DONOR, SYNCED = "1", "2", "4"


class InvariantViolation(Exception):
    """The agents have broken a safety or liveness guarantee."""


class Write:
    """A committed transaction. It links to its predecessor, so it also identifies a whole history."""

    def __init__(self, previous=None):
        self.previous, self.seqno = previous, previous.seqno + 1 if previous else 0

    def includes(self, other):
        """Returns True if `other` is this write or one of its predecessors."""
        write = self
        while write.seqno > other.seqno:
            write = write.previous
        return write is other


class Volume(FileSystem):
    """A member's persistent volume. `last_write` is the newest write that survives a crash."""

    uuid, last_write = NIL_UUID, None

    def install(self, command):
        """Simulates mariadb-install-db."""
        directory = next(each for each in command if each.startswith("--datadir=")).split("=")[1]
        self.store_data(directory, NIL_UUID, Write())

    def store_data(self, directory, uuid, last_write):
        self.contents[f"{directory}/ibdata1"] = ""
        self.uuid, self.last_write = uuid, last_write

    def position(self):
        return f"{self.uuid}:{-1 if self.uuid == NIL_UUID else self.last_write.seqno}"

    def save_grastate(self, seqno, safe_to_bootstrap):
        text = f"uuid: {self.uuid}\nseqno: {seqno}\nsafe_to_bootstrap: {int(safe_to_bootstrap)}\n"
        self.contents[f"{DATA_DIR}/grastate.dat"] = text

    def is_safe_to_bootstrap(self):
        return "safe_to_bootstrap: 1" in self.contents.get(f"{DATA_DIR}/grastate.dat", "")

    def is_incomplete(self):
        """Returns True if the member has started to join a cluster and has no complete copy of the data."""
        return bool(self.paths_under(DATA_DIR)) and not self.has_data()

    def has_data(self):
        return f"{DATA_DIR}/ibdata1" in self.contents and f"{DATA_DIR}/sst_in_progress" not in self.contents


class View:
    """A set of servers that are connected to each other. Only a primary view has quorum and accepts writes."""

    # True once a majority of the members has formed a newer primary view.
    is_superseded = False

    def __init__(self, number, members, is_primary):
        self.number, self.members, self.is_primary = number, members, is_primary


class Server:
    """One mariadbd process."""

    is_read_only = False

    def __init__(self, cluster, pod, command):
        self.cluster, self.pod, self.volume, self.clock = cluster, pod, pod.volume, cluster.clock
        options = dict(each.split("=", 1) for each in command if "=" in each)
        self.bootstraps = "--wsrep-new-cluster" in command
        self.addresses = options["--wsrep-cluster-address"][len("gcomm://") :].split(",")
        self.donors = options.get("--wsrep-sst-donor", "").split(",")
        self.start_position = options.get("--wsrep-start-position")
        self.returncode, self.view, self.last_primary_view, self.last_write = None, None, None, None
        self.state, self.is_receiving_transfer, self.is_dropped, self.hung_until = JOINING, False, False, 0
        # The members that have left gracefully since the last primary view.
        self.departed = []
        self.synced_at = self.exited_at = None
        self.clock.after(pod.start_operation("startup"), self.finish_startup)

    def __repr__(self):
        return self.pod.name

    # The interface that the agent uses, through subprocess.Popen and the SQL client.

    def poll(self):
        return self.returncode

    def wait(self, timeout=None):
        while self.returncode is None:
            self.clock.sleep(0.1)

    def kill(self):
        self.exit(-9)

    def terminate(self):
        self.clock.after(self.pod.start_operation("shutdown"), lambda: self.exit(0))

    def is_listening(self):
        return self.returncode is None and self.view is not None and self.volume.has_data()

    def is_hung(self):
        return self.hung_until > self.clock.now

    def status(self):
        is_primary = self.view.is_primary and self.state != JOINING
        return {
            "Innodb_row_lock_current_waits": 0,
            "wsrep_cluster_conf_id": self.view.number if self.view.is_primary else 2**64 - 1,
            "wsrep_cluster_size": len(self.view.members),
            "wsrep_cluster_state_uuid": self.volume.uuid,
            "wsrep_cluster_status": "Primary" if is_primary else "non-Primary",
            "wsrep_local_state": self.state if is_primary else JOINING if self.is_receiving_transfer else "0",
            "wsrep_ready": "ON" if is_primary else "OFF",
        }

    # The behavior of the server.

    def finish_startup(self):
        if self.returncode is not None:
            return
        volume = self.volume
        if volume.has_data() and volume.uuid != NIL_UUID and self.start_position != volume.position():
            raise InvariantViolation(
                f"{self} starts from {self.start_position}, but its data is at {volume.position()}"
            )
        self.last_write = volume.last_write
        if self.bootstraps:
            self.cluster.bootstrap(self)
            return
        # pc.wait_prim_timeout
        self.clock.after(30, lambda: self.last_primary_view or self.exit(1))
        # sst-initial-timeout. Until then, a joiner keeps requesting an SST even if no donor exists.
        self.clock.after(300, lambda: self.is_receiving_transfer or self.volume.has_data() or self.exit(1))
        self.connect()

    def connect(self):
        if self.returncode is not None:
            return
        if any(other.pod.address in self.addresses and self.reaches(other) for other in self.cluster.servers):
            self.check_predecessor_removed()
            self.cluster.servers.append(self)
            self.cluster.schedule_view_change(0.3)
        else:
            self.clock.after(1, self.connect)

    def check_predecessor_removed(self):
        """Raises InvariantViolation if the cluster has not yet removed the server that just crashed in this Pod.

        A real cluster can lose quorum in that case. A server that crashed right after its start is exempt, because the
        agents may never have observed it.
        """
        for other in self.cluster.servers:
            if not (other.can_write() and self.reaches(other)):
                continue
            for old in other.view.members:
                is_predecessor = old.pod is self.pod and old.exited_at and old.synced_at
                if is_predecessor and old.exited_at > max(old.synced_at + 10, self.clock.now - 10):
                    raise InvariantViolation(f"{self} joins while {other} still counts its crashed predecessor")

    def exit(self, code):
        if self.returncode is not None:
            return
        self.returncode, self.exited_at = code, self.clock.now
        if self not in self.cluster.servers:
            return
        self.cluster.servers.remove(self)
        if code == 0 and self.view:
            if self.state != JOINING:
                self.volume.last_write = self.last_write
                was_alone = self.last_primary_view and self.last_primary_view.members == [self]
                self.volume.save_grastate(self.last_write.seqno, was_alone)
            for other in self.view.members:
                if self.reaches(other, is_leaving=True):
                    other.departed.append(self)
        self.cluster.schedule_view_change(0.1 if code == 0 else 3)

    def reaches(self, other, is_leaving=False):
        """Returns True if the servers can exchange messages. A leaving server can still announce its departure."""
        if other is self:
            return True
        if self.is_dropped or other.is_dropped or not (is_leaving or self.is_running()) or not other.is_running():
            return False
        return self.pod.can_reach(other.pod) and other.pod.can_reach(self.pod)

    def is_running(self):
        return self.returncode is None and not self.pod.is_paused()

    def can_write(self):
        is_responsive = self.is_listening() and not self.is_hung() and self.is_running()
        return is_responsive and self.view.is_primary and self.state != JOINING


def has_quorum(members, departed, last_primary_view):
    """Galera's quorum rule. Members that left the last primary view gracefully do not count toward its size."""
    left = [each for each in last_primary_view.members if each in departed]
    return 2 * len(members) > len(last_primary_view.members) - len(left)


class Cluster:
    """The group communication between all servers that have bootstrapped or have connected to another server."""

    def __init__(self, world):
        self.world, self.clock, self.servers, self.view_change_at = world, world.clock, [], 0
        # The newest write that was acknowledged to a client. It must never be lost.
        self.acknowledged = None
        # The UUID of the cluster that was bootstrapped last.
        self.uuid = None

    def start_server(self, pod, command):
        return Server(self, pod, command)

    def bootstrap(self, server):
        """Starts a new primary component. Raises InvariantViolation on a split brain or a lost write."""
        for other in self.servers:
            last = other.last_primary_view
            if last is None:
                continue
            running = [each for each in last.members if each.returncode is None]
            if has_quorum(running, other.departed, last) if other.view is last else len(running) == len(last.members):
                raise InvariantViolation(f"{server} bootstraps a cluster while {running} have or can regain quorum")
        if self.acknowledged and not server.last_write.includes(self.acknowledged):
            raise InvariantViolation(
                f"{server} bootstraps at write {server.last_write.seqno} "
                f"and loses the acknowledged write {self.acknowledged.seqno}"
            )
        if server.volume.uuid == NIL_UUID:
            server.volume.uuid = str(UUID(int=self.world.random.getrandbits(128)))
        self.uuid = server.volume.uuid
        self.servers.append(server)
        server.state, server.synced_at = SYNCED, self.clock.now
        self.install_view(View(1, [server], True), [server])

    def schedule_view_change(self, seconds):
        """Recomputes the membership after the delay. A later change postpones the computation."""
        self.view_change_at = max(self.view_change_at, self.clock.now + seconds)
        self.clock.at(self.view_change_at, self.change_views)

    def change_views(self):
        """Splits the running servers into connected components and gives each component a view."""
        if self.clock.now < self.view_change_at:
            return
        remaining = [server for server in self.servers if server.is_running()]
        while remaining:
            component = [remaining.pop(0)]
            for server in component:
                neighbors = [other for other in remaining if other.reaches(server)]
                component += neighbors
                remaining = [other for other in remaining if other not in neighbors]
            self.form_view(component)

    def form_view(self, component):
        view = component[0].view
        if view and len(view.members) == len(component) and all(server.view is view for server in component):
            return
        views = [server.view for server in component if server.view]
        active = [each for each in views if each.is_primary and not each.is_superseded]
        if any(each is not active[0] for each in active):
            raise InvariantViolation(f"two primary components merge: {[each.members for each in active]}")
        previous = [server.last_primary_view for server in component if server.last_primary_view]
        last = max(active or previous, key=lambda each: each.number, default=None)
        survivors = [server for server in component if last and server.last_primary_view is last]
        if active:
            is_primary = has_quorum(survivors, survivors[0].departed, last)
        else:
            # After a loss of quorum, all members of the last primary view must reconnect.
            is_primary = last is not None and len(survivors) == len(last.members)
        if is_primary:
            last.is_superseded = True
        self.install_view(View(last.number + 1 if last else 0, component, is_primary), survivors)

    def install_view(self, view, survivors):
        """`survivors` were in the previous primary view. All other members need a state transfer."""
        self.world.log("galera", "Primary" if view.is_primary else "non-Primary", view.number, view.members)
        for server in view.members:
            server.view = view
            if not view.is_primary:
                continue
            server.last_primary_view, server.departed = view, []
            if server not in survivors:
                server.state = JOINING
            if server.state == JOINING:
                self.clock.after(0.2, lambda server=server: self.transfer_state(server))
            else:
                server.volume.last_write = server.last_write
                server.volume.save_grastate(-1, len(view.members) == 1)

    def transfer_state(self, joiner):
        """Updates a joiner with the writes that it has missed (IST), or with a full copy of the data (SST)."""
        is_waiting = joiner.returncode is None and joiner.state == JOINING and not joiner.is_receiving_transfer
        if not is_waiting or not joiner.view.is_primary:
            return
        donors = [other for other in joiner.view.members if other.state == SYNCED and other.reaches(joiner)]
        if not donors:
            self.clock.after(1, lambda: self.transfer_state(joiner))
            return
        donor = min(donors, key=lambda other: (other.pod.name not in joiner.donors, other.pod.name))
        volume = joiner.volume
        is_sst = volume.uuid != donor.volume.uuid or not volume.has_data()
        joiner.is_receiving_transfer, donor.state = True, DONOR
        if is_sst and volume.has_data() and volume.uuid not in self.world.discarded:
            raise InvariantViolation(f"{joiner} overwrites cluster {volume.uuid} with cluster {donor.volume.uuid}")
        if is_sst:
            volume.contents.update({f"{DATA_DIR}/sst_in_progress": "", f"{DATA_DIR}/ibdata1": ""})
        elif not donor.last_write.includes(joiner.last_write):
            raise InvariantViolation(f"the data of {joiner} and {donor} has diverged under the same cluster UUID")

        def finish():
            donor.state = SYNCED if donor.state == DONOR else donor.state
            joiner.is_receiving_transfer = False
            if joiner.returncode is not None:
                return
            if not joiner.reaches(donor) or joiner not in donor.view.members or not donor.view.is_primary:
                joiner.exit(1)
                return
            volume.remove(f"{DATA_DIR}/sst_in_progress")
            volume.store_data(DATA_DIR, donor.volume.uuid, donor.last_write)
            joiner.last_write, joiner.state, joiner.synced_at = donor.last_write, SYNCED, self.clock.now
            volume.save_grastate(-1, False)

        self.clock.after(joiner.pod.start_operation("sst" if is_sst else "ist"), finish)

    def accept_lost_writes(self):
        """After the loss of a volume, stops requiring the acknowledged writes that no remaining volume contains."""
        volumes = [pod.volume for pod in self.world.members() if pod.volume.has_data() and pod.volume.uuid == self.uuid]
        remaining = [volume.last_write for volume in volumes if volume.last_write]
        if self.acknowledged and not any(write.includes(self.acknowledged) for write in remaining):
            self.acknowledged = max(remaining, key=lambda write: write.seqno, default=None)

    def write(self, server):
        """Attempts a client write. It is acknowledged only if it reaches every member of the view that has not left."""
        if not server.can_write():
            return
        members = server.view.members
        reachable = [other for other in members if other.view is server.view and other.reaches(server)]
        if not reachable or any(other not in reachable and other not in server.departed for other in members):
            return
        write = Write(server.last_write)
        if self.acknowledged and not write.includes(self.acknowledged):
            raise InvariantViolation(f"{server} commits write {write.seqno} without an earlier acknowledged write")
        self.acknowledged = write
        for other in members:
            if other.state != JOINING:
                other.last_write = write
                # The other members apply a write asynchronously, so it may not be on their volumes yet.
                if other is server or self.world.random.random() < 0.5:
                    other.volume.last_write = write
