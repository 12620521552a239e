"""Parses `openstack` command lines with the real client, without running them.

Reads a JSON list of command lines from standard input. Prints a JSON object that maps each invalid line to its error.
"""

import contextlib
import io
import json
import shlex
import sys

from openstackclient.shell import OpenStackShell


def find_error(shell, line):
    with contextlib.redirect_stderr(io.StringIO()) as stderr:
        try:
            _, arguments = shell.parser.parse_known_args(shlex.split(line)[1:])
            command, name, arguments = shell.command_manager.find_command(arguments)
            command(shell, shell.options).get_parser(name).parse_args(arguments)
        except ValueError as error:
            return str(error)
        except SystemExit:
            return stderr.getvalue().splitlines()[-1]
    return None


shell = OpenStackShell()
shell.options, _ = shell.parser.parse_known_args([])
shell.command_options = []
shell.configure_logging()
shell.initialize_app([])
errors = {line: find_error(shell, line) for line in json.load(sys.stdin)}
json.dump({line: error for line, error in errors.items() if error}, sys.stdout)
