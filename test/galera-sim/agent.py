"""The program as it runs in Pods, word for word, with other modules under it: clock, files, neighbours and MariaDB are simulated."""
import builtins, io, json, pathlib, re, sys
from types import SimpleNamespace as Names

source = pathlib.Path(__file__).parents[2] / 'src/machines/kinds/mariadb/galera-agent.ts'
home = '/var/lib/mysql'


def text():
    program = source.read_text().split('String.raw`')[1].split('`;\n')[0]
    return compile(program, 'member.py', 'exec')


class Files:
    """Those of a volume, or of a container."""

    def __init__(self):
        self.texts = {}

    def under(self, path):
        return [each for each in self.texts if each == path or each.startswith(f'{path}/')]

    def remove(self, path):
        for each in self.under(path):
            del self.texts[each]

    def rename(self, path, to):
        for each in self.under(path):
            self.texts[to + each[len(path):]] = self.texts.pop(each)


class Written(io.StringIO):
    """Is there once it is closed, and not at all where its program was killed before."""

    def __init__(self, files, path):
        super().__init__()
        self.files, self.path = files, path

    def __exit__(self, kind, *_):
        if kind is None:
            self.files.texts[self.path] = self.getvalue()


class Client:
    """The program mariadb, which asks the server of its Pod."""

    def __init__(self, pod):
        self.pod, self.server, self.said, self.returncode = pod, pod.server, None, None
        self.stdin = self.stdout = self

    def poll(self):
        return self.returncode

    def kill(self):
        self.returncode = -9

    wait = flush = poll

    def fileno(self):
        return self

    def write(self, statements):
        if self.server is not self.pod.server or not self.server.is_open():
            self.said = b''
            return
        rows = self.server.status() if b'wsrep_ready' in statements else {}
        self.said = ''.join(f'{name}\t{value}\n' for name, value in [*rows.items(), ('Uptime', 1)]).encode()

    def is_ready(self):
        return not self.server.is_silent() or not self.server.is_open()

    def read(self):
        said, self.said = self.said, b''
        return said if self.server.is_open() else b''


def start(world, pod):
    """The first program of a container; returns when it has ended, with its code."""
    clock, files, process = world.clock, pod.files, pod.process

    def place(path):
        return pod.volume if path.startswith(home) else files

    def opened(path, mode='r'):
        if mode == 'w':
            return Written(place(path), path)
        if path.endswith('-members/count'):
            return io.StringIO(f'{pod.count}\n')
        if path.endswith('-members/discard'):
            return io.StringIO(pod.discard)
        if path not in place(path).texts:
            raise FileNotFoundError(path)
        return io.StringIO(place(path).texts[path])

    class Pool:
        def __init__(self, _):
            pass

        def map(self, does, addresses):
            """All at once; each answer was true at some moment since."""
            clock.running.heard = heard = {}
            clock.sleep(max([world.ask(pod, address, heard) for address in addresses], default=0))
            return [does(address) for address in addresses]

    class Connection:
        def __init__(self, address, *_, **__):
            self.answer = clock.running.heard.get(address)

        def request(self, *_):
            if self.answer is None:
                raise OSError

        def getresponse(self):
            return io.BytesIO(self.answer)

        def close(self):
            pass

    class Listener:
        def __init__(self, _, answers):
            pod.answers = answers

        def serve_forever(self):
            pass

    def run(command, **_):
        if '--wsrep-recover' in command:
            clock.sleep(pod.takes('recovery'))
            log = next(each for each in command if each.startswith('--log-error=')).split('=')[1]
            files.texts[log] = f'Recovered position: {pod.volume.position()}'
        else:
            world.check_installation(pod)
            clock.sleep(pod.takes('installation'))
            pod.volume.install(command)

    def popen(command, **_):
        clock.sleep(pod.takes('program'))
        if command[0] == 'mariadb':
            return Client(pod)
        pod.server = world.group.start(pod, command)
        return pod.server

    def select(streams, _, __, seconds):
        ready = [each for each in streams if each.is_ready()]
        if not ready:
            clock.sleep(seconds)
        return ready, [], []

    modules = {
        'concurrent': Names(futures=Names(ThreadPoolExecutor=Pool)),
        'glob': Names(glob=lambda path: ['libgalera_smm.so'] if '/lib/' in path else []),
        'http': Names(
            client=Names(HTTPSConnection=Connection, HTTPException=ValueError),
            server=Names(BaseHTTPRequestHandler=Handler, ThreadingHTTPServer=Listener),
        ),
        'os': Names(
            environ={'MEMBERS': 'members'},
            path=Names(exists=lambda path: bool(place(path).under(path))),
            remove=lambda path: place(path).remove(path),
            rename=lambda path, to: place(path).rename(path, to),
            makedirs=lambda path, **_: place(path).texts.setdefault(path, ''),
            utime=lambda _: None,
            read=lambda stream, _: stream.read(),
        ),
        'select': Names(select=select),
        'shutil': Names(rmtree=lambda path, **_: pod.volume.remove(path), copyfile=lambda _, target: target),
        'signal': Names(SIGTERM=15, signal=lambda _, does: setattr(pod, 'leave', does)),
        'socket': Names(
            SOCK_STREAM=1,
            gethostname=lambda: pod.name,
            gethostbyname=lambda _: pod.address,
            getaddrinfo=lambda *_, **__: [(0, 0, 0, '', (address, 0)) for address in pod.look_up()],
        ),
        'ssl': Names(Purpose=Names(CLIENT_AUTH=1), create_default_context=lambda *_, **__: Names(load_cert_chain=lambda *_: None)),
        'subprocess': Names(PIPE=1, DEVNULL=2, run=run, Popen=popen),
        'threading': Names(Thread=lambda target, daemon: Names(start=lambda: clock.start(process, target))),
        'time': Names(sleep=clock.sleep, monotonic=lambda: clock.now),
        'json': json,
        're': re,
        'sys': sys,
    }
    names = {
        **vars(builtins),
        '__import__': lambda name, *_: modules[name.split('.')[0]],
        'open': opened,
        'print': lambda *said, **_: world.note(pod.name, *said),
    }
    try:
        exec(world.code, {'__name__': '__main__', '__builtins__': names})
    except SystemExit as end:
        return end.code
    return 0


class Handler:
    """Of one question, without a connection."""

    def __init__(self, path):
        self.path, self.wfile = path, io.BytesIO()
        self.do_GET()

    def send_response(self, code):
        self.code = code

    def send_header(self, *_):
        pass

    end_headers = send_header
