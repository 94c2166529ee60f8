/**
 * `npm run stress -- guest [--only NAME,…]`: runs the manual's commands under real Docker, Compose and systemd, in QEMU with
 * software emulation and without a network card. Needs root, and `.ci/install guest`. Exits with 1 if a check prints WRONG.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { shell } from '../../support/shell.ts';
import { ROOT } from '../../system/manual/pages.ts';
import { Sweeper } from '../../system/peers/sweeper.ts';
import { buildDisk, SYSTEM } from './build-disk.ts';

/** A script in `inside`, and the guest's memory while it runs. A power cut follows it. */
type Boot = readonly [script: string, memoryMib: number];

/** Each scenario starts with a fresh disk. */
const SCENARIOS: Readonly<Record<string, readonly Boot[]>> = {
  single: [['single', 3_072]],
  site: [
    ['site', 3_072],
    ['site-after-power-cut', 3_072],
  ],
  compose: [
    ['compose', 3_072],
    ['compose-after-power-cut', 1_536],
  ],
  upgrade: [['upgrade', 3_072]],
  memory: [['memory', 3_072]],
};

/** A guest that prints nothing for this long hangs. On a busy host, a whole boot may take longer. */
const SILENCE_MS_MAX = 90 * 60_000;
const KERNEL_FLAGS =
  'console=ttyS0 rw quiet panic=-1 mitigations=off norandmaps init_on_alloc=0 apparmor=0 audit=0 cryptomgr.notests';

const all = Object.keys(SCENARIOS);
const names = scriptFlags('stress -- guest', { only: { type: 'string', default: all.join(',') } }).only.split(
  ',',
);
if (names.some((name) => !all.includes(name))) {
  console.error(`--only takes ${all.join(', ')}`);
  process.exit(2);
}

await using sweeper = new Sweeper('guest');
const disk = await buildDisk();
const failed: string[] = [];
for (const name of names) if (!(await runScenario(name))) failed.push(name);
console.info(`${names.length - failed.length} scenarios passed, ${failed.length} failed`);
if (failed.length > 0) {
  console.error(`replay: npm run stress -- guest --only ${failed.join(',')}`);
  process.exitCode = 1;
}

async function runScenario(name: string): Promise<boolean> {
  const directory = mkdtempSync(join(sweeper.directory, name));
  await shell('cp', '--sparse=always', disk, join(directory, 'disk.img'));
  cpSync(join(ROOT, 'test/stress/guest/inside'), join(directory, 'share'), { recursive: true });
  cpSync(join(ROOT, 'src/docs'), join(directory, 'share/docs'), { recursive: true });
  const results: boolean[] = [];
  for (const boot of SCENARIOS[name] ?? []) results.push(await runBoot(directory, boot));
  rmSync(directory, { recursive: true });
  return results.every(Boolean);
}

/** Returns whether the script has reached its end, with every check right. */
async function runBoot(directory: string, [script, memoryMib]: Boot): Promise<boolean> {
  writeFileSync(join(directory, 'share/script'), script);
  const qemu = spawn('qemu-system-x86_64', qemuFlags(memoryMib), {
    cwd: directory,
    env: { ...process.env, ...sweeper.variables },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(qemu, 'exit');
  const watchdog = setTimeout(() => qemu.kill('SIGKILL'), SILENCE_MS_MAX);
  const startMs = performance.now();
  let isRight = true;
  let isComplete = false;
  for await (const line of createInterface({ input: qemu.stdout, crlfDelay: Infinity })) {
    console.info(`${script} ${Math.round((performance.now() - startMs) / 1_000)}s | ${line}`);
    watchdog.refresh();
    if (line.includes('WRONG: ')) isRight = false;
    if (line === 'END 0') isComplete = true;
    // The guest loses its page cache, as in a power failure.
    if (line.startsWith('END ')) qemu.kill('SIGKILL');
  }
  await exited;
  clearTimeout(watchdog);
  if (!isComplete) console.error(`WRONG: ${script} has not reached its end`);
  return isRight && isComplete;
}

function qemuFlags(memoryMib: number): readonly string[] {
  return [
    ['-accel', 'tcg,tb-size=1024'],
    // A busy guest's clock advances 1 ns per instruction, so timeouts do not depend on the host's speed or load.
    ['-icount', 'shift=0'],
    ['-cpu', 'Nehalem', '-m', String(memoryMib)],
    ['-nodefaults', '-no-reboot', '-nic', 'none', '-display', 'none', '-serial', 'stdio'],
    ['-kernel', join(SYSTEM, 'vmlinuz'), '-initrd', join(SYSTEM, 'initrd.cpio'), '-append', KERNEL_FLAGS],
    ['-drive', 'file=disk.img,format=raw,if=virtio,cache=unsafe'],
    ['-virtfs', 'local,path=share,mount_tag=share,security_model=mapped-file'],
  ].flat();
}
