"""Waits for the running RPC requests when a Manila service stops.

`Service.wait` would do that, but with native threads, the worker exits as soon as `Service.stop` returns.
"""

from typing import Any

from manila import service as manila_service

stop = manila_service.Service.stop


def stop_after_requests(service: Any) -> None:
    try:
        if service.rpcserver is not None:
            service.rpcserver.stop()
            service.rpcserver.wait()
    finally:
        stop(service)


manila_service.Service.stop = stop_after_requests
