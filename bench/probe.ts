/**
 * The benchmarks preload this probe into the operator process. On SIGUSR2, the probe runs a full garbage collection. It
 * then prints the heap size and the event loop lag since the previous signal.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';

const lag = monitorEventLoopDelay({ resolution: 5 });
lag.enable();

process.on('SIGUSR2', () => {
  const [p99, max] = [lag.percentile(99), lag.max].map((ns) => (ns / 1e6).toFixed(0));
  gc?.();
  gc?.();
  console.log(`probe: ${process.memoryUsage().heapUsed} lag ${p99} ms at p99, ${max} at most`);
  setTimeout(() => lag.reset(), 50);
});
