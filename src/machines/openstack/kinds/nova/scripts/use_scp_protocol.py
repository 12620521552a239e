"""scp uses SFTP by default, whose paths the forced command of the migration account cannot check."""

from typing import Any

from oslo_concurrency import processutils

execute = processutils.execute


def execute_with_option(*command: Any, **kwargs: Any) -> Any:
    return execute(*(("scp", "-O", *command[1:]) if command[:1] == ("scp",) else command), **kwargs)


processutils.execute = execute_with_option
