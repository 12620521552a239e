import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { asset } from '../../../engine/asset.ts';

const reloadConsolesScript = asset(import.meta.url, 'scripts/reload_consoles.sh');

function createNode(stubs: Record<string, string> = {}): ShellScriptRunner {
  const node = new ShellScriptRunner(stubs);
  onTestFinished(() => node.dispose());
  for (const directory of ['qemu', 'vnc-pki', 'net']) mkdirSync(node.path(directory));
  return node;
}

describe('a node shutdown', () => {
  /** Serves a QEMU monitor, and returns the commands that it receives, apart from queries. */
  function addGuest(node: ShellScriptRunner, name: string, initial: string, afterButton = initial): string[] {
    const commands: string[] = [];
    let status = initial;
    const server = createServer((socket) => {
      socket.write('{"QMP":{}}\n');
      createInterface(socket).on('line', (line) => {
        const { execute, id } = JSON.parse(line) as { execute: string; id: string };
        if (!['qmp_capabilities', 'query-status'].includes(execute)) commands.push(execute);
        if (execute === 'system_powerdown') status = afterButton;
        socket.write(`{"event":"RTC_CHANGE"}\n${JSON.stringify({ return: { status }, id })}\n`);
        if (execute === 'quit') socket.end();
      });
    }).listen(node.path(`${name}.sock`));
    onTestFinished(() => void server.close());
    node.write(`qemu/${name}.xml`, `<monitor path='${node.path(`${name}.sock`)}' type='unix'/>`);
    return commands;
  }

  it('stops libvirtd, presses the power button of each running guest, and waits for a limited time', async () => {
    const node = createNode();
    symlinkSync('/bin/sleep', node.path('libvirtd'));
    const libvirtd = spawn(node.path('libvirtd'), ['60']);
    const exit = once(libvirtd, 'exit');
    node.write('libvirtd.pid', String(libvirtd.pid));
    node.write('qemu/crashed.xml', `<monitor path='${node.path('crashed.sock')}' type='unix'/>`);
    const commands = {
      deaf: addGuest(node, 'deaf', 'running'),
      good: addGuest(node, 'good', 'running', 'shutdown'),
      paused: addGuest(node, 'paused', 'paused'),
    };
    const call = `shut_down_guests(Path("${node.folder}"), 0.1, lambda line: sys.stdout.write(line + "\\n"))`;
    const program = `from guest_shutdown import *\n${call}`;
    const { stdout } = await promisify(execFile)('python3', ['-BSc', program], {
      cwd: `${import.meta.dirname}/scripts`,
    });

    expect(await exit).toEqual([null, 'SIGKILL']);
    const pressed = ['system_powerdown', 'quit'];
    expect(commands).toEqual({ deaf: pressed, good: pressed, paused: ['quit'] });
    expect(stdout.trim().split('\n').toSorted()).toEqual([
      expect.stringContaining('Cannot shut down crashed'),
      'deaf was powered off while running',
      'good has shut down',
      'paused was powered off while paused',
    ]);
  });
});

describe('a running instance', () => {
  /** Runs one pass of the script after each step, and returns the reload commands of each pass. */
  function runPasses(steps: readonly string[], virsh = ''): string[][] {
    const sleep = 'cd "$STATE"; [ -s steps ]; head -n 1 steps | sh; sed -i 1d steps';
    const node = createNode({ sleep, virsh });
    node.write('steps', ...steps);
    for (const name of ['ca-cert', 'server-cert', 'server-key']) node.write(`vnc-pki/${name}.pem`, 'old');
    node.write('qemu/one.xml', "<graphics type='vnc' port='5900' autoport='yes' listen='192.0.2.1'>");
    node.write('qemu/without-console.xml', '<domain/>');
    node.runCommand(['bash', '-c', reloadConsolesScript], { '/run/libvirt': '.', '/proc/net': 'net' });
    const passes = node.calls().join('\n').split('sleep 5').slice(1, -1);
    return passes.map((calls) => calls.match(/(domdisplay-reload|qemu-monitor-command) \S+/g) ?? []);
  }
  const reload = ['domdisplay-reload one'];

  it.each(['server-cert', 'ca-cert'])('reloads its console certificate when %s.pem changes', (name) => {
    expect(runPasses([':', ':', `echo new >vnc-pki/${name}.pem`, ':'])).toEqual([reload, [], reload, []]);
  });

  it('reloads its console certificate only after the open console is closed', () => {
    const connect = 'echo "   4: 010200C0:170C 020200C0:D431 01 00000000:00000000" >net/tcp';
    expect(runPasses([connect, 'rm net/tcp', ':'])).toEqual([[], reload, []]);
  });

  it('repeats a failed reload', () => {
    const virsh = '[ "$1" = help ] || [ -e "$STATE/up" ]';
    expect(runPasses([':', 'touch up', ':'], virsh)).toEqual([reload, reload, []]);
  });

  it('reloads through the monitor if libvirt lacks the command', () => {
    const virsh = `[ "$1" != help ]; echo '{"return":{}}'`;
    expect(runPasses([':', ':'], virsh)).toEqual([['qemu-monitor-command one'], []]);
  });
});
