"""Runs the real Galera agent on virtual time and injects crashes, network partitions and volume losses.

Every run is determined by its seed. A failed run is printed with the command that replays it.
"""

import argparse
import copy
import sys
import time

import faults
from galera import InvariantViolation, Volume
from world import World

# The time that the cluster has to recover after the last fault, in seconds. The restart backoff alone can take 300.
RECOVERY_TIMEOUT = 900


def run_scenario(world, only_faults):
    """Creates a cluster, injects faults and scales it. `only_faults` restricts the faults, unless it is None."""
    random = world.random
    world.slowdown = random.choice([1, 1, 5])
    world.clock.after(1, world.write_periodically)
    size = random.choice([3, 3, 5])
    if random.random() < 0.4:
        world.scale(1)
        world.wait_until_healthy(RECOVERY_TIMEOUT)
    world.scale(size)
    if random.random() < 0.7:
        world.wait_until_healthy(RECOVERY_TIMEOUT)
    world.crash_probability = random.choice([0, 0.02, 0.1])
    for _ in range(random.randrange(2, 9)):
        candidates = only_faults or (faults.MEMBER_FAULTS if random.random() < 0.75 else faults.CLUSTER_FAULTS)
        fault = random.choice(candidates)
        existing = [pod for pod in world.pods if pod.address]
        if existing:
            inject(world, fault, random.choice(existing))
        world.clock.sleep(random.choice([0.5, 5, 40]) * random.random())
    expect_recovery(world)
    if random.random() < 0.3:
        # Remove the members one at a time or all at once. No write may be missing when they return.
        for replicas in random.choice([range(size - 1, 0, -1), [0]]):
            world.scale(replicas)
            world.crash_probability = random.choice([0, 0.5])
            world.clock.sleep(10)
            world.crash_probability = 0
            world.wait_until_healthy(RECOVERY_TIMEOUT)
        world.scale(size)
        world.wait_until_healthy(RECOVERY_TIMEOUT)
    if only_faults is None and random.random() < 0.5:
        resize_randomly(world)
    if only_faults is None and random.random() < 0.3:
        restore_snapshot(world)
    if only_faults is None and random.random() < 0.25:
        lose_current_volumes(world)
    if only_faults is None and random.random() < 0.3:
        enable_read_only(world)


def inject(world, fault, pod):
    world.log("---", fault.__name__, pod.name)
    fault(world, pod)


def resize(world, replicas):
    """Scales like the operator: a stopped cluster first starts all of its members, and members leave one at a time."""
    steps = [0] if replicas == 0 else [world.size, *range(world.size - 1, replicas, -1), replicas]
    for count in steps:
        world.scale(count)
        world.wait_until_healthy(RECOVERY_TIMEOUT)


def resize_randomly(world):
    """Applies a random sequence of replica counts. Before each one, members fall behind or lose their volumes."""
    random = world.random
    candidates = [faults.lose_volume, faults.lose_node] * 3 + [faults.lose_donors]
    for _ in range(random.randrange(3, 8)):
        world.clock.sleep(5)
        for pod in random.sample(world.members(), min(world.size, random.choice([0, 1, 1, 2]))):
            inject(world, random.choice(candidates), pod)
            # A short pause can end during a state transfer.
            world.clock.sleep(random.uniform(0, 20))
        resize(world, random.choice([0, 0, 1, 1, 3, 5]))
    resize(world, 5)
    expect_recovery(world)


def restore_snapshot(world):
    """Replaces the volume of one stopped member with a snapshot from the previous time that the cluster was stopped."""
    size = world.size
    resize(world, 0)
    snapshots = [copy.copy(pod.volume) for pod in world.pods]
    for snapshot in snapshots:
        snapshot.contents = dict(snapshot.contents)
    resize(world, size)
    world.clock.sleep(20)
    resize(world, 0)
    # Prefer a snapshot that claims to have the newest data.
    index = max(range(size), key=lambda each: snapshots[each].is_safe_to_bootstrap())
    world.log("--- restore a snapshot", world.pods[index].name)
    world.pods[index].volume = snapshots[index]
    # The members with newer data may stay unreachable for minutes.
    faults.isolate_pod(world, world.pods[index], seconds=world.random.choice([2, 200, 200]))
    resize(world, size)


def lose_current_volumes(world):
    """One member misses writes, and all others lose their volumes. The cluster must wait for the operator."""
    outdated = world.random.choice(world.members())
    world.log("--- all members lose their volumes, except for the outdated", outdated.name)
    # The isolated member keeps its old copy of the members Secret.
    faults.isolate_pod(world, outdated, seconds=60)
    world.clock.sleep(40)
    world.outdated = [outdated.name]
    for pod in world.members():
        if pod is not outdated:
            pod.delete(grace_period=0)
            pod.volume = Volume()
    world.clock.sleep(120)
    world.log("--- the operator has deleted the proxies")
    world.cluster.accept_lost_writes()
    world.outdated = []
    world.update_mounts()
    world.wait_until_healthy(RECOVERY_TIMEOUT)


def enable_read_only(world):
    """Makes the writer and some other members read-only. One member must be the writer, and a writable one if any."""
    members = world.members()
    for pod in members:
        pod.server.is_read_only = pod.is_writer() or world.random.random() < 0.6
    world.clock.sleep(30)
    writers = [pod.server for pod in members if pod.is_writer()]
    if len(writers) != 1 or writers[0].is_read_only != all(pod.server.is_read_only for pod in members):
        raise InvariantViolation(f"the writers are {writers} after members have become read-only")
    for pod in members:
        if pod.server.is_read_only == (pod.status_message() == "Ready"):
            raise InvariantViolation(f"{pod.name} misreports whether it is read-only: {pod.status_message()}")
        pod.server.is_read_only = False
    world.wait_until_healthy(30)


def expect_recovery(world):
    """Waits until all Pods and network links are back. The cluster must then become healthy and stay healthy."""
    world.crash_probability, world.slowdown = 0, 1
    world.clock.sleep(200)
    world.log("--- no more faults")
    world.wait_until_healthy(RECOVERY_TIMEOUT)
    world.clock.sleep(10)
    world.wait_until_healthy(0)


SINGLE_STEPS = {step.__name__: step for step in (restore_snapshot, lose_current_volumes)}


def run_single_step(world, step):
    """Runs one of SINGLE_STEPS on a healthy cluster of three members."""
    world.clock.after(1, world.write_periodically)
    world.scale(3)
    world.wait_until_healthy(RECOVERY_TIMEOUT)
    SINGLE_STEPS[step](world)


def run(seed, trace=False, only_faults=None, step=None):
    """Returns the exception that ended the run, or None, and the final state of the simulation."""
    world = World(seed, trace)
    try:
        if step:
            run_single_step(world, step)
        else:
            run_scenario(world, only_faults)
    except Exception as error:
        return error, world
    finally:
        world.clock.shut_down(world.processes)
    return None, world


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="first seed")
    parser.add_argument("--runs", type=int, default=300, help="number of seeds")
    parser.add_argument("--trace", action="store_true", help="print every event")
    parser.add_argument("--step", choices=SINGLE_STEPS, help="run only this step, without random faults")
    args = parser.parse_args()
    started_at, longest_dual_writer, failed = time.time(), 0, 0
    for seed in range(args.seed, args.seed + args.runs):
        error, world = run(seed, args.trace, step=args.step)
        longest_dual_writer = max(longest_dual_writer, world.longest_dual_writer)
        if error:
            failed += 1
            print(f"seed {seed}: {type(error).__name__}: {error}")
            options = f"--seed {seed} --runs 1 --trace" + (f" --step {args.step}" if args.step else "")
            print(f"  Replay: python3 -B test/galera-sim/simulate.py {options}", flush=True)
    print(f"Finished in {time.time() - started_at:.0f} s. Longest overlap of two writers: {longest_dual_writer:.1f} s")
    print(f"{args.runs - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
