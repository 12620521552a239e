"""The environment of the agents: Pods, DNS, the network, an administrator and a client that writes to the writer."""

import json
import random

from agent import STATUS_FILE, FileSystem, run_agent
from clock import Clock, Process
from galera import SYNCED, Cluster, InvariantViolation, Volume

# The minimum and maximum duration of each operation, in seconds. One in five is multiplied by World.slowdown.
DURATIONS = {
    "spawn": (0, 0.05),
    "recovery": (0.5, 3),
    "installation": (2, 5),
    "startup": (0.5, 3),
    "ist": (0.3, 4),
    "sst": (3, 15),
    "shutdown": (0.2, 4),
}
# The longest allowed time during which two writable members both report that they are the writer.
MAX_DUAL_WRITER_SECONDS = 8


class Pod:
    """One ordinal of the StatefulSet. The object and its volume outlive the deletion and recreation of the Pod."""

    def __init__(self, world, name):
        self.world, self.name, self.volume, self.generation = world, name, Volume(), 0
        # `address` is None while the Pod does not exist. `handler` is None until the agent serves HTTP requests.
        self.process, self.server, self.handler, self.address = Process(), None, None, None
        # The maximum delay before a terminating Pod is recreated, in seconds. None if the Pod is not terminating.
        self.recreate_within = None
        self.create()

    def create(self):
        """Creates the Pod with a new address, if it is missing and the StatefulSet includes it."""
        if self.address or self.name not in self.world.desired_names():
            return
        self.generation += 1
        self.address, self.recreate_within, self.restarts = f"{self.name}.{self.generation}", None, 0
        self.dns_cache, self.dns_cache_expires_at, self.files = [], 0, FileSystem()
        self.update_mount()
        self.start_container()

    def update_mount(self):
        """Updates the Pod's copy of the members Secret."""
        self.mounted_count, self.mounted_discard = self.world.size, self.world.discarded[-1]
        self.mounted_outdated = self.world.outdated

    def start_container(self):
        self.process, self.server, self.handler = Process(), None, None
        self.world.processes.append(self.process)
        self.world.clock.start(self.process, lambda: self.on_container_exit(run_agent(self.world, self)))

    def on_container_exit(self, code):
        """Recreates a terminating Pod. Otherwise restarts the container with exponential backoff."""
        self.world.log(self.name, f"exited with {code}")
        self.process.has_exited, self.handler = True, None
        self.kill_server()
        if self.recreate_within:
            self.address = None
            self.world.clock.after(self.world.random.uniform(1, self.recreate_within), self.create)
            return
        address, delay = self.address, min(300, 5 * 2**self.restarts) if self.restarts else 0.5
        self.restarts += 1
        self.world.clock.after(
            delay, lambda: self.address == address and self.process.has_exited and self.start_container()
        )

    def kill_container(self):
        if not self.process.has_exited:
            self.on_container_exit(137)

    def kill_server(self):
        if self.server:
            self.server.kill()

    def delete(self, recreate_within=5, grace_period=60):
        """Sends SIGTERM, and SIGKILL after the grace period. Both arguments are in seconds."""
        if self.address is None or self.recreate_within:
            return
        self.recreate_within, process = recreate_within, self.process
        if process.has_exited:
            self.on_container_exit(0)
            return
        if grace_period == 0:
            self.kill_container()
            return
        if self.handler:
            self.send_sigterm()
        self.world.clock.after(grace_period, lambda: process.has_exited or self.kill_container())

    def start_operation(self, operation):
        """Returns a random duration for a key of DURATIONS. May also schedule a crash during the operation."""
        world, (shortest, longest) = self.world, DURATIONS[operation]
        if world.random.random() < world.crash_probability:
            crash = world.random.choice([self.kill_container, self.kill_server])
            world.clock.after(world.random.uniform(0, longest), crash)
        return world.random.uniform(shortest, longest) * (world.slowdown if world.random.random() < 0.2 else 1)

    def resolve_members(self):
        """Returns the addresses of the Pods. The result is cached for up to 30 seconds, so it can be out of date."""
        world = self.world
        if world.clock.now >= self.dns_cache_expires_at:
            self.dns_cache = [pod.address for pod in world.pods if pod.address]
            self.dns_cache_expires_at = world.clock.now + world.random.choice([0, 1, 5, 30]) * world.random.random()
        return self.dns_cache

    def can_reach(self, other):
        return (self.name, other.name) not in self.world.broken_links

    def is_paused(self):
        return self.process.paused_until > self.world.clock.now

    def agent_state(self):
        """Returns the state that the agent publishes, or None if the agent is not running."""
        return self.handler and json.loads(self.handler("/").wfile.getvalue())

    def status_message(self):
        return self.files.contents.get(STATUS_FILE, "")

    def is_writer(self):
        """Performs the health check of HAProxy."""
        return self.handler is not None and not self.is_paused() and self.handler("/writer").code == 200


class World:
    """The state of one simulation run. All randomness comes from the seed."""

    def __init__(self, seed, trace=False):
        self.random, self.clock, self.trace = random.Random(seed), Clock(), trace
        self.cluster, self.processes, self.pods = Cluster(self), [], []
        # Pairs of Pod names (source, destination) whose traffic is dropped.
        self.broken_links = []
        self.crash_probability, self.slowdown = 0, 1
        self.previous_writers, self.dual_writer_since, self.longest_dual_writer = [], None, 0
        # `replicas` belongs to the StatefulSet. `size` is the member count, which a stopped cluster keeps.
        self.replicas, self.size = 0, 0
        # The values that the discard-cluster-data annotation has had.
        self.discarded = [""]
        # The names of the members that the operator lists as outdated.
        self.outdated = []

    def members(self):
        return self.pods[: self.size]

    def check_installation(self, pod):
        """Raises InvariantViolation if `pod` initializes a database although its volume has data, complete or not."""
        if pod.volume.has_data() or pod.volume.is_incomplete():
            raise InvariantViolation(f"{pod.name} initializes an empty database on a volume that has data")

    def update_mounts(self):
        """The kubelet updates the Secret volume of each running Pod within a minute."""
        for pod in self.pods:
            self.clock.after(self.random.uniform(0, 60), pod.update_mount)

    def intervene(self):
        """Follows the advice in the status messages, but only if the volumes show that there is no alternative."""
        members = self.members()
        complete = [pod.volume.uuid for pod in members if pod.volume.has_data()]
        for pod in members:
            message = pod.status_message()
            if not complete and pod.volume.is_incomplete() and "delete the PVC" in message:
                self.log("--- an administrator deletes the volume of", pod.name)
                pod.delete(grace_period=0)
                pod.volume = Volume()
            is_outdated = pod.volume.uuid != self.cluster.uuid and self.cluster.uuid in complete
            if is_outdated and f"discard-cluster-data={pod.volume.uuid}" in message:
                if self.discarded[-1] != pod.volume.uuid:
                    self.log("--- an administrator discards", pod.volume.uuid)
                    self.discarded.append(pod.volume.uuid)
                    self.update_mounts()
                return

    def log(self, *values):
        if self.trace:
            print(f"{self.clock.now:8.2f}", *values)

    def desired_names(self):
        return [f"m-{ordinal}" for ordinal in range(self.replicas)]

    def scale(self, replicas):
        self.log("scale to", replicas)
        self.replicas, self.size = replicas, replicas or self.size
        self.update_mounts()
        for pod in self.pods:
            if pod.name in self.desired_names():
                pod.create()
            else:
                pod.delete()
        self.pods += [Pod(self, name) for name in self.desired_names()[len(self.pods) :]]

    def request_state(self, pod, address, responses):
        """Returns the duration of a request. The response is stored in `responses` at a random time during it."""
        target = next((each for each in self.pods if each.address == address), None)

        def respond():
            if target.handler and target.address == address and not target.is_paused() and pod.can_reach(target):
                responses[address] = target.handler("/").wfile.getvalue()

        if target is None or not pod.can_reach(target) or target.is_paused():
            return 1.5
        duration = self.random.uniform(0.002, 4 if self.random.random() < 0.05 else 0.05)
        self.clock.after(duration * self.random.random(), respond)
        return duration

    def write_periodically(self):
        """Sends a write to a member that reports itself as the writer, at least once per second."""
        writers = [pod for pod in self.pods if pod.is_writer()]
        if writers:
            server = self.random.choice(writers).server
            if server:
                self.cluster.write(server)
        self.check_writers(writers)
        self.clock.after(self.random.uniform(0.1, 1), self.write_periodically)

    def check_writers(self, writers):
        """Checks that a healthy writer resigns only to a successor, and that two writers overlap only briefly."""
        writable = [pod for pod in writers if pod.server and pod.server.can_write()]
        for pod, process, since in self.previous_writers:
            state = pod.agent_state()
            is_unchanged = state and pod.process is process and state["since"] == since and not state.get("read_only")
            if is_unchanged and not writable and state["synced"] and not state["writer"] and not state["leaving"]:
                raise InvariantViolation(f"{pod.name} is healthy, but resigns as the writer without a successor")
        self.previous_writers = [(pod, pod.process, pod.agent_state()["since"]) for pod in writable]
        self.dual_writer_since = (self.dual_writer_since or self.clock.now) if len(writable) > 1 else None
        if self.dual_writer_since:
            overlap = self.clock.now - self.dual_writer_since
            self.longest_dual_writer = max(self.longest_dual_writer, overlap)
            if overlap > MAX_DUAL_WRITER_SECONDS:
                names = [pod.name for pod in writable]
                raise InvariantViolation(f"{names} have been writers together for {MAX_DUAL_WRITER_SECONDS} s")

    def is_healthy(self):
        """Returns True if all desired members are ready and synced in one view, and exactly one is the writer."""
        pods = [pod for pod in self.pods if pod.name in self.desired_names()]
        if not pods:
            return not any(pod.address for pod in self.pods)
        servers = [pod.server for pod in pods]
        return (
            all(each and each.can_write() and each.state == SYNCED and each.view is servers[0].view for each in servers)
            and len(servers[0].view.members) == self.replicas
            and sum(pod.is_writer() for pod in self.pods) == 1
            and all(pod.status_message() == "Ready" for pod in pods)
        )

    def wait_until_healthy(self, timeout):
        """Raises InvariantViolation if the cluster is not healthy within `timeout` seconds."""
        deadline = self.clock.now + timeout
        while not self.is_healthy():
            if self.clock.now > deadline:
                messages = {pod.name: pod.status_message() for pod in self.pods if pod.address}
                raise InvariantViolation(f"the cluster is unhealthy after {timeout} s without faults: {messages}")
            self.intervene()
            self.clock.sleep(1)
