"""Makes a stopping uWSGI worker wait until the OVN provider has applied the changes that the API has accepted."""

import gc

import uwsgi
from ovn_octavia_provider.helper import OvnProviderHelper

continue_exit = uwsgi.atexit


def finish_requests() -> None:
    # Each API request creates a helper with a queue and a thread. `shutdown` appends the last entry to the queue.
    for helper in [each for each in gc.get_objects() if type(each) is OvnProviderHelper]:
        if helper.helper_thread.is_alive():
            helper.shutdown()
            helper.helper_thread.join()
    continue_exit()


uwsgi.atexit = finish_requests
