"""Checks policy overrides with the oslo.policy library and the default rules of an OpenStack service.

Usage: check_policy.py SERVICE LINE...

The lines form a policy.yaml file. If a rule is invalid, the program rejects the file. oslo.policy itself only logs
most of these problems, and then denies or ignores the rule.
"""

import ast
import difflib
import logging
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, Optional

import stevedore
from oslo_policy import policy

from pods.result import exit_with_problem

# A status quotes at most 800 characters of a termination message.
MAX_MESSAGE_LENGTH = 700


class ParseErrors(logging.Handler):
    """Raises the errors that the parser only logs."""

    def emit(self, record: logging.LogRecord) -> None:
        raise ValueError(record.getMessage())


def load_defaults(service: str) -> list[Any]:
    # This import registers the service's own kinds of checks, such as Neutron's `field`.
    stevedore.DriverManager("oslo.policy.enforcer", service)
    own_rules = stevedore.DriverManager("oslo.policy.policies", service)
    # Neutron's plugins register their rules in the group `neutron.policies`.
    providers = [*own_rules, *stevedore.ExtensionManager(f"{service}.policies")]
    return [rule for provider in providers for rule in provider.plugin()]


def parse(text: str) -> Any:
    """Returns the checks of a rule as a tree, or None if the rule does not parse."""
    try:
        check = policy.Rules.from_dict({"rule": text})["rule"]
    except Exception:
        return None
    # Older versions of the parser return a lone operator or quoted string unchanged.
    return check if callable(check) else None


def leaves(check: Any) -> Iterator[Any]:
    if isinstance(check, policy.NotCheck):
        yield from leaves(check.rule)
    elif isinstance(check, (policy.AndCheck, policy.OrCheck)):
        for operand in check.rules:
            yield from leaves(operand)
    elif isinstance(check, policy.Check):
        yield check


def reachable(names: Iterable[str], rules: dict[str, Any]) -> set[str]:
    """Returns the rules that the named rules refer to, directly or indirectly."""
    found: set[str] = set()
    pending = list(names)
    while pending:
        references = {leaf.match for leaf in leaves(rules.get(pending.pop())) if leaf.kind == "rule"} - found
        found |= references
        pending += references
    return found


def suggest(name: str, known: Iterable[str]) -> str:
    matches = difflib.get_close_matches(name, list(known), n=1, cutoff=0.8)
    return f" (the closest name is '{matches[0]}')" if matches else ""


def is_evaluable(check: Any) -> bool:
    """Returns false if the check would raise an exception in each request, as `user_id:%(user_id)` does."""
    try:
        check.match % defaultdict(str)
        ast.parse(check.kind, mode="eval")
    except (SyntaxError, TypeError, ValueError):
        return False
    return True


def find_check_problem(check: Any, rules: dict[str, Any]) -> Optional[str]:
    if check.kind == "rule":
        is_defined = check.match in rules
        return None if is_defined else f"refers to the unknown rule '{check.match}'{suggest(check.match, rules)}"
    if check.kind in ("http", "https"):
        return "uses an HTTP check, which would send the details of each request to another server"
    # Any other word before the colon is valid syntax, and names an attribute of the token.
    similar = difflib.get_close_matches(check.kind.lower(), ["role", "rule"], n=1, cutoff=0.75)
    if similar and check.kind not in ("role", "roles", "True"):
        return f"has the unknown check '{check.kind}:' (the closest check is '{similar[0]}:')"
    if not is_evaluable(check):
        return "has a malformed check. Write a comparison as in project_id:%(project_id)s"
    return None


def find_problems(overrides: dict[str, str], defaults: list[Any]) -> Iterator[str]:
    rules = {default.name: default.check for default in defaults}
    # oslo.policy applies an override with the former name of a rule to the renamed rule.
    known = {*rules, *(default.deprecated_rule.name for default in defaults if default.deprecated_rule)}
    rules.update({name: parse(text) for name, text in overrides.items()})
    unparsed = " ".join(text for name, text in overrides.items() if rules[name] is None)
    # A helper rule also counts as used if the reference to it is in a rule that does not parse.
    roots = known | {name for name in overrides if f"rule:{name}" in unparsed}
    used = roots | reachable(roots, rules)
    for name in overrides:
        if rules[name] is None:
            yield f"rule '{name}' does not parse. Check its parentheses, its operators and the colon in each check"
        elif name not in used:
            yield f"rule '{name}' is unknown to the service, and no known rule refers to it{suggest(name, known)}"
        elif name in reachable([name], rules):
            yield f"rule '{name}' refers to itself, directly or through other rules"
        else:
            problems = (find_check_problem(check, rules) for check in leaves(rules[name]))
            yield from (f"rule '{name}' {problem}" for problem in problems if problem)


def summarize(problems: list[str]) -> str:
    shown = problems[:1]
    while len(shown) < len(problems) and len("; ".join(problems[: len(shown) + 1])) < MAX_MESSAGE_LENGTH:
        shown = problems[: len(shown) + 1]
    omitted = len(problems) - len(shown)
    return "; ".join(shown)[:MAX_MESSAGE_LENGTH] + (f"; and {omitted} more in the log of the Job" if omitted else "")


def main(service: str, *lines: str) -> None:
    defaults = load_defaults(service)
    logging.getLogger("oslo_policy._parser").addHandler(ParseErrors(logging.ERROR))
    problems = list(find_problems(policy.parse_file_contents("\n".join(lines)), defaults))
    print("\n".join(problems) or f"Checked {len(lines)} rules")
    if problems:
        exit_with_problem("rejected", "badRule", summarize(problems))


if __name__ == "__main__":
    main(*sys.argv[1:])
