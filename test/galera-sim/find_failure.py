"""Prints the first failing run as JSON, or null if all runs pass. The mutation tests use this script."""

import argparse
import inspect
import json

import faults
from galera import InvariantViolation
from simulate import run


def marked_faults(mutation):
    """Returns the faults that have a `detects-mutation` comment for this mutation, in source order."""
    functions = filter(inspect.isfunction, vars(faults).values())
    marked = [each for each in functions if f"detects-mutation: {mutation}\n" in (inspect.getcomments(each) or "")]
    if not marked:
        raise SystemExit(f'No fault has the comment "# detects-mutation: {mutation}".')
    return marked


def find_failure(seeds, only_faults):
    for seed in seeds:
        error, _ = run(seed, only_faults=only_faults)
        if error:
            return {"seed": seed, "isViolation": isinstance(error, InvariantViolation), "message": repr(error)}
    return None


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--seed", type=int, required=True, help="first seed")
parser.add_argument("--runs", type=int, required=True, help="number of seeds")
parser.add_argument("--faults-for", metavar="MUTATION", help="inject only the faults that are marked for this mutation")
args = parser.parse_args()
selected = marked_faults(args.faults_for) if args.faults_for else None
print(json.dumps(find_failure(range(args.seed, args.seed + args.runs), selected)))
