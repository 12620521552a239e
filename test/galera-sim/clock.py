"""A deterministic scheduler on virtual time. One thread runs at a time, and the clock jumps to the next event."""

import heapq
import threading


class ProcessExited(BaseException):
    """Unwinds a thread whose process has exited. It is not an Exception, so the agent cannot catch it."""


class Process:
    """A group of threads that exit and pause together."""

    has_exited = False
    paused_until = 0.0


class Thread:
    """A thread that can run only after another thread has released its `turn` lock."""

    def __init__(self, process):
        self.process, self.turn = process, threading.Lock()
        self.turn.acquire()


class Clock:
    """All times are in virtual seconds."""

    def __init__(self):
        self.now, self.queue, self.sequence, self.thread_count, self.failure = 0, [], 0, 0, None
        self.main = self.running = Thread(Process())

    def at(self, when, event):
        """Schedules an event, which is a Thread to resume or a function to call."""
        self.sequence += 1
        heapq.heappush(self.queue, (when, self.sequence, event))

    def after(self, seconds, event):
        self.at(self.now + seconds, event)

    def sleep(self, seconds):
        """Suspends the current thread and runs other events. In the main thread, raises the failure of any event."""
        current = self.running
        self.after(seconds, current)
        following = self.run_until_next_thread()
        if following is not current:
            following.turn.release()
            current.turn.acquire()
        if current.process.has_exited:
            raise ProcessExited
        if current is self.main and self.failure:
            raise self.failure

    def run_until_next_thread(self):
        """Calls the scheduled functions in order until a thread is due, and returns that thread."""
        while True:
            when, _, event = heapq.heappop(self.queue)
            self.now = max(self.now, when)
            if isinstance(event, Thread):
                if event.process.paused_until > self.now and not event.process.has_exited:
                    self.at(event.process.paused_until, event)
                    continue
                self.running = event
                return event
            try:
                event()
            except BaseException as error:
                return self.fail(error)

    def fail(self, error):
        """Records the first failure and returns the main thread, which raises it."""
        self.failure = self.failure or error
        self.running = self.main
        return self.main

    def start(self, process, target):
        """Runs `target` in a new thread of `process`."""
        thread = Thread(process)

        def run():
            thread.turn.acquire()
            following = None
            try:
                if not process.has_exited:
                    target()
            except ProcessExited:
                pass
            except BaseException as error:
                following = self.fail(error)
            self.thread_count -= 1
            (following or self.run_until_next_thread()).turn.release()

        self.thread_count += 1
        threading.Thread(target=run, daemon=True).start()
        self.after(0, thread)

    def shut_down(self, processes):
        """Terminates the processes and waits until all of their threads have exited."""
        for process in processes:
            process.has_exited = True
        self.queue = [entry for entry in self.queue if isinstance(entry[2], Thread) and entry[2] is not self.main]
        heapq.heapify(self.queue)
        self.failure = None
        while self.thread_count:
            self.sleep(1000)
