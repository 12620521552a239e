"""Pods of one cluster, their network and names, and a client that writes to whoever says that it is to be written to."""
import json, random

import program
from clock import Clock, Process
from galera import Group, Volume, Wrong

# In seconds; one in five takes as many times longer as the seed is slow.
durations = {
    'program': (0, 0.05),
    'recovery': (0.5, 3),
    'installation': (2, 5),
    'start': (0.5, 3),
    'catchup': (0.3, 4),
    'copy': (3, 15),
    'end': (0.2, 4),
}
# For longer than this no two may say at a time that they are written to, while both can be.
both_write = 8


class Pod:
    """A member: one Pod after the other on the same volume."""

    def __init__(self, world, name):
        self.world, self.name, self.volume, self.number = world, name, Volume(), 0
        self.process, self.server, self.answers, self.address, self.deleted = Process(), None, None, None, False
        self.make()

    def make(self):
        """With another address, and what is mounted as it is now."""
        if self.address or self.name not in self.world.wanted():
            return
        self.number += 1
        self.address, self.deleted, self.restarts = f'{self.name}.{self.number}', False, 0
        self.known, self.known_until, self.files = [], 0, program.Files()
        self.mount()
        self.begin()

    def mount(self):
        """Updates the Pod's copy of the members Secret."""
        self.count, self.discard = self.world.size, self.world.discarded[-1]

    def begin(self):
        self.process, self.server, self.answers = Process(), None, None
        self.world.processes.append(self.process)
        self.world.clock.start(self.process, lambda: self.ended(program.start(self.world, self)))

    def ended(self, code):
        """The container is no more; Kubernetes starts it again, each time a little later."""
        self.world.note(self.name, f'ended with {code}')
        self.process.ended, self.answers = True, None
        if self.server:
            self.server.kill()
        if self.deleted:
            self.address = None
            self.world.clock.after(self.world.random.uniform(1, self.deleted), self.make)
            return
        address, wait = self.address, min(300, 5 * 2**self.restarts) if self.restarts else 0.5
        self.restarts += 1
        self.world.clock.after(wait, lambda: self.address == address and self.process.ended and self.begin())

    def kill(self):
        if not self.process.ended:
            self.ended(137)

    def delete(self, away=5, grace=60):
        """In order; its next one comes after so many seconds at most."""
        if self.address is None or self.deleted:
            return
        self.deleted, process = away, self.process
        if process.ended:
            self.ended(0)
            return
        if grace == 0:
            self.kill()
            return
        if self.answers:
            self.leave()
        self.world.clock.after(grace, lambda: process.ended or self.kill())

    def takes(self, what):
        """How long; and there may be an end to it."""
        world, (least, most) = self.world, durations[what]
        if world.random.random() < world.danger:
            end = world.random.choice([self.kill, lambda: self.server and self.server.kill()])
            world.clock.after(world.random.uniform(0, most), end)
        return world.random.uniform(least, most) * (world.slow if world.random.random() < 0.2 else 1)

    def look_up(self):
        """Names lead to old addresses for a while."""
        if self.world.clock.now >= self.known_until:
            self.known = [pod.address for pod in self.world.pods if pod.address]
            self.known_until = self.world.clock.now + self.world.random.choice([0, 1, 5, 30]) * self.world.random.random()
        return self.known

    def hears(self, other):
        return (self.name, other.name) not in self.world.cut

    def says(self):
        return self.answers and json.loads(self.answers('/').wfile.getvalue())

    def is_writer(self):
        return self.answers is not None and self.process.still_until <= self.world.clock.now and self.answers('/writer').code == 200


class World:
    def __init__(self, seed, code, trace=False):
        self.random, self.clock, self.code, self.trace = random.Random(seed), Clock(), code, trace
        self.group, self.cut, self.processes, self.pods = Group(self), [], [], []
        self.served, self.count, self.danger, self.slow, self.since, self.longest = [], 0, 0, 1, None, 0
        # `count` is the replicas of the StatefulSet. `size` is the member count, which a stopped cluster keeps.
        self.size = 0
        # The values that the discard-cluster-data annotation has had.
        self.discarded = ['']

    def members(self):
        return self.pods[: self.size]

    def check_installation(self, pod):
        """Raises Wrong if `pod` initializes a database although its own volume has data, complete or not."""
        if pod.volume.holds() or pod.volume.is_incomplete():
            raise Wrong(f'{pod.name} initializes an empty database on a volume that has data')

    def update_mounts(self):
        for pod in self.pods:
            self.clock.after(self.random.uniform(0, 60), pod.mount)

    def intervene(self):
        """Does what the agents ask an administrator to do, but only if the volumes show that there is no other way."""
        members = self.members()
        complete = [pod.volume.uuid for pod in members if pod.volume.holds()]
        for pod in members:
            message = pod.files.texts.get('/run/mysqld/state', '')
            if not complete and pod.volume.is_incomplete() and 'delete the PVC' in message:
                self.note('--- an administrator deletes the volume of', pod.name)
                pod.delete(grace=0)
                pod.volume = Volume()
            is_outdated = pod.volume.uuid != self.group.uuid and self.group.uuid in complete
            if is_outdated and f'discard-cluster-data={pod.volume.uuid}' in message:
                if self.discarded[-1] != pod.volume.uuid:
                    self.note('--- an administrator discards', pod.volume.uuid)
                    self.discarded.append(pod.volume.uuid)
                    self.update_mounts()
                return

    def note(self, *said):
        if self.trace:
            print(f'{self.clock.now:8.2f}', *said)

    def wanted(self):
        return [f'm-{number}' for number in range(self.count)]

    def scale(self, count):
        """Those that run hear of it up to a minute later."""
        self.note('there are to be', count)
        self.count, self.size = count, count or self.size
        self.update_mounts()
        for pod in self.pods:
            if pod.name in self.wanted():
                pod.make()
            else:
                pod.delete()
        self.pods += [Pod(self, name) for name in self.wanted()[len(self.pods):]]

    def ask(self, pod, address, heard):
        """How long it takes; the answer is from some moment of that time."""
        other = next((each for each in self.pods if each.address == address), None)

        def answer():
            if other.answers and other.address == address and other.process.still_until <= self.clock.now and pod.hears(other):
                heard[address] = other.answers('/').wfile.getvalue()

        if other is None or not pod.hears(other) or other.process.still_until > self.clock.now:
            return 1.5
        took = self.random.uniform(0.002, 4 if self.random.random() < 0.05 else 0.05)
        self.clock.after(took * self.random.random(), answer)
        return took

    def write(self):
        """Once in a while, for as long as the world goes on."""
        writers = [pod for pod in self.pods if pod.is_writer()]
        if writers:
            server = self.random.choice(writers).server
            if server:
                self.group.write(server)
        self.look_at(writers)
        self.clock.after(self.random.uniform(0.1, 1), self.write)

    def look_at(self, writers):
        """Who says that it is written to stays so while it is well; two are at a time only until they have heard of each other."""
        able = [pod for pod in writers if pod.server and pod.server.can_write()]
        for pod, before in self.served:
            now = pod.says()
            is_same = now and pod.process is before['process'] and now['since'] == before['since']
            if is_same and not able and now['able'] and not now['writer'] and not now['leaving']:
                raise Wrong(f'{pod.name} was written to, is as well as before, and gives way to nobody')
        self.served = [(pod, {**pod.says(), 'process': pod.process}) for pod in able]
        self.since = (self.since or self.clock.now) if len(able) > 1 else None
        if self.since:
            self.longest = max(self.longest, self.clock.now - self.since)
            if self.clock.now - self.since > both_write:
                raise Wrong(f'{[pod.name for pod in able]} are written to for {both_write} s')

    def is_whole(self):
        """All are in one cluster, up to date, and one is written to."""
        servers = [pod.server for pod in self.pods if pod.name in self.wanted()]
        if not servers:
            return not any(pod.address for pod in self.pods)
        return (
            all(server and server.can_write() and server.state == '4' and server.view is servers[0].view for server in servers)
            and len(servers[0].view.members) == self.count
            and sum(pod.is_writer() for pod in self.pods) == 1
            and all(pod.files.texts.get('/run/mysqld/state') == 'Ready' for pod in self.pods if pod.name in self.wanted())
        )

    def wait(self, seconds):
        """Until all is well, at most for so long."""
        end = self.clock.now + seconds
        while not self.is_whole():
            if self.clock.now > end:
                said = {pod.name: pod.files.texts.get('/run/mysqld/state') for pod in self.pods if pod.address}
                raise Wrong(f'after {seconds} s without any disturbance it is not well: {said}')
            self.intervene()
            self.clock.sleep(1)
