"""Faults that can occur at any time. Each fault is a function of the World and a randomly chosen Pod."""

from galera import Volume


# detects-mutation: running-member-in-election
# detects-mutation: last-member-never-restarts
# detects-mutation: join-before-removal
def kill_server(_, pod):
    pod.kill_server()


def kill_container(_, pod):
    pod.kill_container()


def delete_pod(world, pod):
    pod.delete(recreate_within=world.random.choice([3, 60]))


def lose_node(world, pod):
    pod.delete(recreate_within=world.random.choice([60, 200]), grace_period=0)


def lose_volume(world, pod):
    """Also loses the writes that only this member had stored."""
    pod.delete(grace_period=0)
    pod.volume = Volume()
    world.cluster.accept_lost_writes()


# detects-mutation: incomplete-copy-initialized
def lose_donors(world, pod):
    """The member loses its volume. During its state transfer, all other members lose theirs."""
    lose_volume(world, pod)
    deadline = world.clock.now + 30
    while not pod.volume.is_incomplete():
        if world.clock.now > deadline:
            return
        world.clock.sleep(0.5)
    for other in world.members():
        if other is not pod:
            lose_volume(world, other)


# detects-mutation: returning-writer-keeps-role
def pause_pod(world, pod):
    """Freezes all processes of the Pod, as the live migration of its node does."""
    pod.process.paused_until = world.clock.now + world.random.choice([2, 8, 60])
    world.cluster.schedule_view_change(3)
    world.clock.after(pod.process.paused_until - world.clock.now, lambda: world.cluster.schedule_view_change(0.5))


def hang_server(world, pod):
    """The server stops responding to SQL, but remains a cluster member."""
    if pod.server:
        pod.server.hung_until = world.clock.now + world.random.choice([3, 20, 400])


# detects-mutation: dropped-member-never-rejoins
def drop_from_cluster(world, pod):
    """The server keeps running, but never communicates with another server again."""
    if pod.server and pod.server.can_write():
        pod.server.is_dropped = True
        world.cluster.schedule_view_change(3)


def isolate_pod(world, pod, seconds=None):
    others = [other for other in world.pods if other is not pod]
    pairs = [pair for other in others for pair in ((pod.name, other.name), (other.name, pod.name))]
    break_links(world, pairs, seconds)


# detects-mutation: stale-member-count-trusted
# detects-mutation: safe-to-bootstrap-value-ignored
def kill_while_isolated(world, pod):
    """The member restarts before its network connection is restored."""
    isolate_pod(world, pod)
    world.random.choice([kill_server, kill_container])(world, pod)


# detects-mutation: writer-elected-without-all-members
def break_one_link(world, pod):
    """Breaks the link to one other member, often the writer, in one or both directions."""
    other = next((each for each in world.pods if each.is_writer()), pod)
    if other is pod or world.random.random() < 0.5:
        other = world.random.choice(world.pods)
    directions = [(pod.name, other.name), (other.name, pod.name)]
    break_links(world, directions[: world.random.choice([1, 2])] if other is not pod else [])


def break_links(world, pairs, seconds=None):
    """Drops the traffic of each (source, destination) pair. The default duration is random and at most a minute."""
    world.broken_links += pairs
    world.cluster.schedule_view_change(3)

    def restore():
        for pair in pairs:
            if pair in world.broken_links:
                world.broken_links.remove(pair)
        world.cluster.schedule_view_change(0.5)

    world.clock.after(seconds or world.random.choice([2, 20, 60]), restore)


def schedule_for_all(world, action):
    """Calls `action` for each Pod, usually immediately and sometimes up to five seconds later."""
    for pod in world.pods:
        world.clock.after(world.random.choice([0, 0, 5]) * world.random.random(), lambda pod=pod: action(pod))


# detects-mutation: running-member-in-election
def kill_all_containers(world, _):
    schedule_for_all(world, lambda pod: pod.kill_container())


def kill_all_servers(world, _):
    schedule_for_all(world, lambda pod: pod.kill_server())


def delete_all_pods(world, _):
    schedule_for_all(world, lambda pod: pod.delete())


MEMBER_FAULTS = [
    kill_server,
    kill_container,
    delete_pod,
    lose_node,
    lose_volume,
    pause_pod,
    hang_server,
    isolate_pod,
    kill_while_isolated,
    break_one_link,
]
CLUSTER_FAULTS = [kill_all_containers, kill_all_servers, delete_all_pods]
