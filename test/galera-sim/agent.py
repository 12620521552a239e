"""Runs the unmodified Galera agent with fake standard modules that simulate time, files, the network and MariaDB."""

import builtins
import io
import pathlib
import threading
from types import SimpleNamespace as Namespace

AGENT_PATH = pathlib.Path(__file__).parents[2] / "src/machines/openstack/kinds/mariadb/scripts/galera_agent.py"
AGENT_CODE = compile(AGENT_PATH.read_text(), AGENT_PATH, "exec")
VOLUME_PATH = "/var/lib/mysql"
STATUS_FILE = "/run/mysqld/state"

# The agent gets the real version of these modules, because they perform no I/O.
REAL_MODULES = ("__future__", "collections.abc", "json", "re", "sys", "typing")


class FileSystem:
    """The files of a volume or a container, as contents by path."""

    def __init__(self):
        self.contents = {}

    def paths_under(self, path):
        return [each for each in self.contents if each == path or each.startswith(f"{path}/")]

    def remove(self, path):
        for each in self.paths_under(path):
            del self.contents[each]

    def rename(self, source, target):
        for each in self.paths_under(source):
            self.contents[target + each[len(source) :]] = self.contents.pop(each)


class WritableFile(io.StringIO):
    """A file that is stored when it is closed. Nothing is stored if the process is killed before that."""

    def __init__(self, files, path):
        super().__init__()
        self.files, self.path = files, path

    def __exit__(self, exception_type, *_):
        if exception_type is None:
            self.files.contents[self.path] = self.getvalue()


class SqlClient:
    """A `mariadb` client process that is connected to the server in its Pod. It also acts as its own pipes."""

    def __init__(self, pod):
        self.pod, self.server, self.output, self.returncode = pod, pod.server, None, None
        self.stdin = self.stdout = self

    def poll(self):
        return self.returncode

    def kill(self):
        self.returncode = -9

    wait = flush = poll

    def fileno(self):
        return self

    def write(self, statements):
        if self.server is not self.pod.server or not self.server.is_listening():
            self.output = b""
            return
        rows = self.server.status() if b"wsrep_ready" in statements else {}
        rows["read_only"] = int(self.server.is_read_only)
        self.output = "".join(f"{name}\t{value}\n" for name, value in rows.items()).encode()

    def is_readable(self):
        return not self.server.is_hung() or not self.server.is_listening()

    def read(self):
        output, self.output = self.output, b""
        return output if self.server.is_listening() else b""


class RequestHandler:
    """Replaces BaseHTTPRequestHandler. The constructor handles one GET request and keeps the response."""

    def __init__(self, path):
        self.path, self.headers, self.wfile = path, {}, io.BytesIO()
        self.do_GET()

    def send_response_only(self, code):
        self.code = code

    def send_header(self, *_):
        pass

    end_headers = send_header


def run_agent(world, pod):
    """Runs the agent as the main process of a Pod's container, and returns its exit code."""
    clock, files, process = world.clock, pod.files, pod.process

    def file_system(path):
        return pod.volume if path.startswith(VOLUME_PATH) else files

    def open_file(path, mode="r"):
        if mode == "w":
            return WritableFile(file_system(path), path)
        if path.endswith("-members/count"):
            return io.StringIO(f"{pod.mounted_count}\n")
        if path.endswith("-members/discard"):
            return io.StringIO(pod.mounted_discard)
        if path.endswith("-members/outdated"):
            return io.StringIO(" ".join(pod.mounted_outdated))
        if path not in file_system(path).contents:
            raise FileNotFoundError(path)
        return io.StringIO(file_system(path).contents[path])

    class Pool:
        def __init__(self, _):
            pass

        def map(self, function, addresses):
            """Sends all requests concurrently and waits for the slowest. Responses are sampled at different times."""
            clock.running.responses = responses = {}
            clock.sleep(max([world.request_state(pod, address, responses) for address in addresses], default=0))
            return [function(address) for address in addresses]

    class Connection:
        def __init__(self, address, *_, **__):
            self.address = address

        def request(self, *_):
            self.response = clock.running.responses.get(self.address)
            if self.response is None:
                raise OSError

        def getresponse(self):
            return io.BytesIO(self.response)

        def close(self):
            pass

    class HttpServer:
        def __init__(self, _, handler):
            pod.handler = handler

        def serve_forever(self):
            pass

    def run(command, **_):
        if "--wsrep-recover" in command:
            clock.sleep(pod.start_operation("recovery"))
            log = next(each for each in command if each.startswith("--log-error=")).split("=")[1]
            files.contents[log] = f"Recovered position: {pod.volume.position()}"
        else:
            world.check_installation(pod)
            clock.sleep(pod.start_operation("installation"))
            pod.volume.install(command)

    def popen(command, **_):
        clock.sleep(pod.start_operation("spawn"))
        if command[0] == "mariadb":
            return SqlClient(pod)
        pod.server = world.cluster.start_server(pod, command)
        return pod.server

    def getaddrinfo(host, *_, **__):
        addresses = [pod.address] if host == pod.name else pod.resolve_members()
        return [(0, 0, 0, "", (address, 0)) for address in addresses]

    def select(streams, _, __, timeout):
        readable = [each for each in streams if each.is_readable()]
        if not readable:
            clock.sleep(timeout)
        return readable, [], []

    fake_modules = {
        "concurrent": Namespace(futures=Namespace(ThreadPoolExecutor=Pool)),
        "glob": Namespace(glob=lambda path: ["libgalera_smm.so"] if "/lib/" in path else []),
        "http": Namespace(
            client=Namespace(HTTPSConnection=Connection, HTTPException=ValueError),
            server=Namespace(BaseHTTPRequestHandler=RequestHandler, ThreadingHTTPServer=HttpServer),
        ),
        "os": Namespace(
            environ={"MEMBERS": "members"},
            path=Namespace(exists=lambda path: bool(file_system(path).paths_under(path))),
            remove=lambda path: file_system(path).remove(path),
            rename=lambda source, target: file_system(source).rename(source, target),
            makedirs=lambda path, **_: file_system(path).contents.setdefault(path, ""),
            utime=lambda _: None,
            read=lambda stream, _: stream.read(),
        ),
        "select": Namespace(select=select),
        "shutil": Namespace(rmtree=lambda path, **_: pod.volume.remove(path), copyfile=lambda _, target: target),
        "signal": Namespace(SIGTERM=15, signal=lambda _, handler: setattr(pod, "send_sigterm", handler)),
        "socket": Namespace(
            AF_INET=2,
            SOCK_STREAM=1,
            gethostname=lambda: pod.name,
            getaddrinfo=getaddrinfo,
        ),
        "ssl": Namespace(create_default_context=lambda **_: Namespace()),
        "subprocess": Namespace(PIPE=1, DEVNULL=2, run=run, Popen=popen),
        "threading": Namespace(
            Event=threading.Event,
            Thread=lambda target, daemon: Namespace(start=lambda: clock.start(process, target)),
        ),
        "time": Namespace(sleep=clock.sleep, monotonic=lambda: clock.now),
    }

    def import_module(name, *args):
        return __import__(name, *args) if name in REAL_MODULES else fake_modules[name.split(".")[0]]

    fake_builtins = {
        **vars(builtins),
        "__import__": import_module,
        "open": open_file,
        "print": lambda *values, **_: world.log(pod.name, *values),
    }
    # Every container needs its own globals and fake modules, so a normal import cannot be used.
    try:
        exec(AGENT_CODE, {"__name__": "__main__", "__builtins__": fake_builtins})
    except SystemExit as system_exit:
        return system_exit.code
    return 0
