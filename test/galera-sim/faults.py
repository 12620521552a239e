"""What may happen to members, each at any moment."""


def some(world):
    there = [pod for pod in world.pods if pod.address]
    return world.random.choice(there) if there else None


# detects-mutation: running-member-in-election
# detects-mutation: last-member-never-restarts
def server_dies(world, pod):
    if pod.server:
        pod.server.kill()


def container_dies(_, pod):
    pod.kill()


def leaves(world, pod):
    pod.delete(away=world.random.choice([3, 60]))


def node_is_lost(world, pod):
    pod.delete(away=world.random.choice([60, 200]), grace=0)


def volume_is_lost(world, pod):
    """With all that only this member had."""
    pod.delete(grace=0)
    pod.volume = type(pod.volume)()
    world.group.give_up()


# detects-mutation: incomplete-copy-initialized
def donors_are_lost(world, pod):
    """The member loses its volume. During its state transfer, all other members lose theirs."""
    volume_is_lost(world, pod)
    deadline = world.clock.now + 30
    while not pod.volume.is_incomplete():
        if world.clock.now > deadline:
            return
        world.clock.sleep(0.5)
    for other in world.members():
        if other is not pod:
            volume_is_lost(world, other)


# detects-mutation: returning-writer-keeps-role
def stands_still(world, pod):
    """As when its machine is moved."""
    pod.process.still_until = world.clock.now + world.random.choice([2, 8, 60])
    world.group.changes(3)
    world.clock.after(pod.process.still_until - world.clock.now, lambda: world.group.changes(0.5))


def server_hangs(world, pod):
    if pod.server:
        pod.server.silent_until = world.clock.now + world.random.choice([3, 20, 400])


# detects-mutation: dropped-member-never-rejoins
def drops_out(world, pod):
    """Its server runs on, and speaks to no other any more."""
    if pod.server and pod.server.can_write():
        pod.server.is_out = True
        world.group.changes(3)


# detects-mutation: bootstrap-tie-ignores-last-member
def is_cut_off(world, pod):
    others = [other for other in world.pods if other is not pod]
    cut(world, [pair for other in others for pair in ((pod.name, other.name), (other.name, pod.name))])


# detects-mutation: stale-member-count-trusted
def dies_unheard(world, pod):
    """It comes back before its network does."""
    is_cut_off(world, pod)
    world.random.choice([server_dies, container_dies])(world, pod)


# detects-mutation: writer-elected-without-all-members
def link_is_cut(world, pod):
    """One way or both; often to the one that is written to."""
    other = next((each for each in world.pods if each.is_writer()), pod)
    if other is pod or world.random.random() < 0.5:
        other = world.random.choice(world.pods)
    cut(world, [(pod.name, other.name), (other.name, pod.name)][: world.random.choice([1, 2])] if other is not pod else [])


def cut(world, pairs):
    world.cut += pairs
    world.group.changes(3)

    def heal():
        for pair in pairs:
            if pair in world.cut:
                world.cut.remove(pair)
        world.group.changes(0.5)

    world.clock.after(world.random.choice([2, 20, 60]), heal)


# detects-mutation: running-member-in-election
def all_die(world, _):
    for pod in world.pods:
        world.clock.after(world.random.choice([0, 0, 5]) * world.random.random(), pod.kill)


def all_servers_die(world, _):
    for pod in world.pods:
        world.clock.after(world.random.choice([0, 0, 5]) * world.random.random(), lambda pod=pod: server_dies(world, pod))


# detects-mutation: bootstrap-tie-ignores-last-member
def all_leave(world, _):
    for pod in world.pods:
        world.clock.after(world.random.choice([0, 0, 5]) * world.random.random(), lambda pod=pod: pod.delete())


single = [
    server_dies,
    container_dies,
    leaves,
    node_is_lost,
    volume_is_lost,
    stands_still,
    server_hangs,
    is_cut_off,
    dies_unheard,
    link_is_cut,
]
whole = [all_die, all_servers_die, all_leave]
