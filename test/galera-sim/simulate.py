"""Members of a Galera cluster, by the program that runs in their Pods, on virtual time, while they are killed, ended, cut
off and lost. What is wrong is printed with the one command that replays it."""
import argparse, copy, sys, time

import disturbances
import program
from galera import data
from world import World

# So long it may take until all is well after the last disturbance: Kubernetes waits for up to five minutes with a container.
heals = 900


def story(world, among):
    random = world.random
    world.slow, world.danger = random.choice([1, 1, 5]), 0
    world.clock.after(1, world.write)
    grown = random.choice([3, 3, 5])
    if random.random() < 0.4:
        world.scale(1)
        world.wait(heals)
    world.scale(grown)
    if random.random() < 0.7:
        world.wait(heals)
    world.danger = random.choice([0, 0.02, 0.1])
    for _ in range(random.randrange(2, 9)):
        does = random.choice(among or (disturbances.single if random.random() < 0.75 else disturbances.whole))
        pod = disturbances.some(world)
        if pod:
            world.note('---', does.__name__, pod.name)
            does(world, pod)
        world.clock.sleep(random.choice([0.5, 5, 40]) * random.random())
    calm(world)
    if random.random() < 0.3:
        # One after the other leaves, or all at once; and all that was in their data is there again.
        for count in random.choice([range(grown - 1, 0, -1), [0]]):
            world.scale(count)
            world.danger = random.choice([0, 0.5])
            world.clock.sleep(10)
            world.danger = 0
            world.wait(heals)
        world.scale(grown)
        world.wait(heals)
    if among is None and random.random() < 0.5:
        resize_randomly(world)
    if among is None and random.random() < 0.3:
        restore_snapshot(world)


def resize(world, replicas):
    """Scales like the operator: a stopped cluster first starts all of its members, and members leave one at a time."""
    steps = [0] if replicas == 0 else [world.size, *range(world.size - 1, replicas, -1), replicas]
    for count in steps:
        world.scale(count)
        world.wait(heals)


def resize_randomly(world):
    """Applies a random sequence of replica counts. Before each one, members fall behind or lose their volumes."""
    random = world.random
    faults = [disturbances.volume_is_lost, disturbances.node_is_lost] * 3 + [disturbances.donors_are_lost]
    for _ in range(random.randrange(3, 8)):
        world.clock.sleep(5)
        for pod in random.sample(world.members(), min(world.size, random.choice([0, 1, 1, 2]))):
            fault = random.choice(faults)
            world.note('---', fault.__name__, pod.name)
            fault(world, pod)
            # A short pause can end during a state transfer.
            world.clock.sleep(random.uniform(0, 20))
        resize(world, random.choice([0, 0, 1, 1, 3, 5]))
    resize(world, 5)
    calm(world)


def restore_snapshot(world):
    """Replaces the volume of one stopped member with a snapshot from the previous time that the cluster was stopped."""
    size = world.size
    resize(world, 0)
    snapshots = [copy.copy(pod.volume) for pod in world.pods]
    for snapshot in snapshots:
        snapshot.texts = dict(snapshot.texts)
    resize(world, size)
    world.clock.sleep(20)
    resize(world, 0)
    # Prefer a snapshot that claims to have the newest data.
    index = max(range(size), key=lambda each: 'safe_to_bootstrap: 1' in snapshots[each].texts.get(f'{data}/grastate.dat', ''))
    world.note('--- restore a snapshot', world.pods[index].name)
    world.pods[index].volume = snapshots[index]
    resize(world, size)


def calm(world):
    """Everybody and every link is back; then all has to be well, and to stay so."""
    world.danger, world.slow = 0, 1
    world.clock.sleep(200)
    world.note('--- no more disturbances')
    world.wait(heals)
    world.clock.sleep(10)
    world.wait(0)


def run(seed, code, trace=False, among=None):
    """Returns the exception that ended the run, or None, and the final state of the simulation."""
    world = World(seed, code, trace)
    try:
        story(world, among)
    except Exception as wrong:
        return wrong, world
    finally:
        world.clock.finish(world.processes)
    return None, world


def search(seeds, trace):
    code, began, longest, failed = program.text(), time.time(), 0, 0
    for seed in seeds:
        wrong, world = run(seed, code, trace)
        longest = max(longest, world.longest)
        if wrong:
            failed += 1
            print(f'seed {seed}: {type(wrong).__name__}: {wrong}\n  Replay: python3 -B test/galera-sim/simulate.py --seed {seed} --runs 1 --trace', flush=True)
    print(f'{time.time() - began:.0f} s; two were written to for {longest:.1f} s at most')
    return len(seeds) - failed, failed


def main():
    options = argparse.ArgumentParser(description=__doc__)
    options.add_argument('--seed', type=int, default=1, help='the first')
    options.add_argument('--runs', type=int, default=300, help='how many seeds')
    options.add_argument('--trace', action='store_true', help='says all that happens')
    given = options.parse_args()
    seeds = range(given.seed, given.seed + given.runs)
    passed, failed = search(seeds, given.trace)
    print(f'{passed} passed, {failed} failed')
    sys.exit(failed > 0)


if __name__ == '__main__':
    main()
