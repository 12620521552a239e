"""Threads of which one runs at a time, on a clock that goes on to whatever is due next."""
import heapq, threading


class Ended(BaseException):
    """The process of this thread is no more: nothing of it runs on."""


class Process:
    """What ends and stands still as one."""
    ended, still_until = False, 0


class Thread:
    def __init__(self, process):
        self.process, self.turn = process, threading.Lock()
        self.turn.acquire()


class Clock:
    def __init__(self):
        self.now, self.due, self.count, self.threads, self.failure = 0, [], 0, 0, None
        self.main = self.running = Thread(Process())

    def at(self, when, what):
        """what: a thread that goes on then, or a function."""
        self.count += 1
        heapq.heappush(self.due, (when, self.count, what))

    def after(self, seconds, what):
        self.at(self.now + seconds, what)

    def sleep(self, seconds):
        """Of the thread that runs; others do meanwhile."""
        me = self.running
        self.after(seconds, me)
        following = self.next()
        if following is not me:
            following.turn.release()
            me.turn.acquire()
        if me.process.ended:
            raise Ended
        if me is self.main and self.failure:
            raise self.failure

    def next(self):
        while True:
            when, _, what = heapq.heappop(self.due)
            self.now = max(self.now, when)
            if isinstance(what, Thread):
                if what.process.still_until > self.now and not what.process.ended:
                    self.at(what.process.still_until, what)
                    continue
                self.running = what
                return what
            try:
                what()
            except BaseException as error:
                return self.fail(error)

    def fail(self, error):
        self.failure = self.failure or error
        self.running = self.main
        return self.main

    def start(self, process, does):
        thread = Thread(process)

        def run():
            thread.turn.acquire()
            following = None
            try:
                if not process.ended:
                    does()
            except Ended:
                pass
            except BaseException as error:
                following = self.fail(error)
            self.threads -= 1
            (following or self.next()).turn.release()

        self.threads += 1
        threading.Thread(target=run, daemon=True).start()
        self.after(0, thread)

    def finish(self, processes):
        """Lets every thread come to its end."""
        for process in processes:
            process.ended = True
        self.due = [entry for entry in self.due if isinstance(entry[2], Thread) and entry[2] is not self.main]
        heapq.heapify(self.due)
        self.failure = None
        while self.threads:
            self.sleep(1000)
