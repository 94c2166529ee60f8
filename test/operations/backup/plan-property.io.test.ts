/**
 * The rule: within 60 s of the last disturbance, the status names a range that reaches the latest write, and the current
 * destination and key alone restore every moment in it.
 */

import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { rangeKv } from '../../../src/core/machine/store/keys/kv-records.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import type { RecoveryTarget } from '../../../src/node/backup/log-replay.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { LogShipper } from '../../../src/operations/backup/log/log-shipper.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import { DiskStorage } from '../../../src/operations/backup/storage/disk-storage.ts';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { createScheduler, FastForwardClock, directoryTarget, keepLast } from './scheduler-fixture.ts';
import { VirtualClock } from './virtual-clock.ts';

const ignore = (): void => undefined;

interface Moment extends RecoveryTarget {
  readonly keys: Readonly<Record<string, string>>;
}

const KEYS = await Promise.all(
  [1, 2].map(async () => {
    const identity = await generateX25519Identity();
    return { identities: [identity], recipients: [await identityToRecipient(identity)] };
  }),
).then((pairs) => [{ identities: [], recipients: [] }, ...pairs]);

/** A cluster, its backup process, and the model: the keys after each write. */
class Plan {
  readonly moments: Moment[] = [];
  readonly clock = new VirtualClock();
  /** The clock of the host, which names the backups. */
  readonly hostClock = new FastForwardClock('2026-01-01T12:00Z');
  readonly directories = [temporaryDirectory(), temporaryDirectory()];
  directory = this.directories[0]!;
  key = KEYS[0]!;
  stop = (): Promise<void> => Promise.resolve();
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  async restart(change: () => unknown = () => undefined): Promise<void> {
    await this.stop();
    change();
    const stopping = new AbortController();
    const { clock, directory, key } = this;
    const running = new LogShipper({
      client: clock.observe(this.#client),
      plan: 'main',
      reader: clock.observe(new LogReader(this.#client)),
      target: clock.observe(directoryTarget(this.#client, directory, key.recipients)),
      takeBackup: clock.observe((signal: AbortSignal) => this.backUp(key.recipients, {}, signal)),
      notify: () => undefined,
      clock,
    }).run(stopping.signal);
    this.stop = async () => {
      stopping.abort();
      await running;
      await clock.advance(0);
    };
  }

  backUp(recipients: readonly string[], retention = {}, signal = new AbortController().signal) {
    const target = directoryTarget(this.#client, this.directory, recipients);
    this.hostClock.set(this.hostClock.nowMs() + 1_000);
    return createScheduler(this.#client, target, this.hostClock, { retention }).scheduler.runOnce(signal);
  }

  async write(key: string): Promise<void> {
    const value = String(this.moments.length);
    const { revision } = await this.#client.kv.put(key, value);
    const wallMs = Date.now() + 1;
    await until('a later time', () => Date.now() > wallMs);
    this.moments.push({ revision, wallMs, keys: { ...this.moments.at(-1)?.keys, [key]: value } });
  }

  /** Applies an action to one of the files whose name matches. */
  damage(pattern: RegExp, pick: number, action: (path: string) => void): void {
    const names = readdirSync(this.directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
      pattern.test(name),
    );
    if (names.length > 0) action(join(this.directory, names.toSorted()[pick % names.length]!));
  }

  async restore(target: Partial<RecoveryTarget>): Promise<Moment['keys']> {
    const point = {
      target: { revision: Infinity, wallMs: Infinity, ...target },
      isLatest: false,
      modules: [],
    };
    const reading = {
      storage: new DiskStorage(),
      identities: this.key.identities,
      notify: ignore,
      onProgress: ignore,
    };
    const { replay } = await replayToPoint(this.directory, point, reading);
    const rows = rangeKv(replay.records.space('kv'), 'a', 'd', {});
    return Object.fromEntries(Array.from(rows, ([key, { value }]) => [key, Buffer.from(value).toString()]));
  }
}

const pick = fc.nat(99);
const step = fc.oneof(
  { weight: 3, arbitrary: fc.tuple(fc.constant('write'), fc.constantFrom('a', 'b', 'c')) },
  { weight: 3, arbitrary: fc.tuple(fc.constant('wait'), fc.constantFrom(0, 2, 5, 25)) },
  {
    weight: 2,
    arbitrary: fc.tuple(
      fc.constantFrom('lose a backup', 'lose a segment', 'lose a label', 'truncate a backup'),
      pick,
    ),
  },
  {
    weight: 2,
    arbitrary: fc.tuple(
      fc.constantFrom('back up', 'back up with any key', 'back up and keep little', 'prune'),
      pick,
    ),
  },
  {
    weight: 2,
    arbitrary: fc.tuple(fc.constantFrom('restart', 'change the key', 'change the destination', 'skew'), pick),
  },
);

function perform(plan: Plan, address: string, [kind, value]: readonly [string, string | number]): unknown {
  const number = Number(value);
  const actions: Readonly<Record<string, () => unknown>> = {
    write: () => plan.write(String(value)),
    wait: () => plan.clock.advance(number * 1_000),
    'lose a backup': () => plan.damage(/\.backup(\.age)?$/, number, rmSync),
    'lose a segment': () => plan.damage(/\.log(\.age)?$/, number, rmSync),
    'lose a label': () => plan.damage(/\.label$/, number, rmSync),
    'truncate a backup': () =>
      plan.damage(/\.backup(\.age)?$/, number, (path) => truncateSync(path, statSync(path).size >> 1)),
    'back up': () => plan.backUp(plan.key.recipients),
    'back up with any key': () => plan.backUp(KEYS[number % 3]!.recipients),
    'back up and keep little': () => plan.backUp(plan.key.recipients, { ...keepLast(1), logMs: 0 }),
    prune: () =>
      run(['backup', 'prune', plan.directory, '--yes', '--keep-daily', '0', '--keep-log', '0s'], {
        endpoints: [address],
      }),
    restart: () => plan.restart(),
    'change the key': () => plan.restart(() => (plan.key = KEYS[number % 3]!)),
    'change the destination': () => plan.restart(() => (plan.directory = plan.directories[number % 2]!)),
    skew: () => plan.hostClock.set(plan.hostClock.nowMs() + (number - 50) * DAY_MS),
  };
  return actions[kind]!();
}

const CASES = await fc.sample(fc.tuple(fc.array(step, { maxLength: 24, size: 'max' })), {
  numRuns: cases(30),
});

test.each(CASES)(
  'after any disturbances, the status names a range that the destination restores: %j',
  async (steps) => {
    await using cluster = await InProcessCluster.start(1);
    const address = cluster.address(await cluster.leader());
    await using client = connect(address, { timeoutMs: 60_000 });
    const plan = new Plan(client);
    try {
      await plan.restart();
      await plan.clock.advance(4_000);
      for (const each of steps) await perform(plan, address, each);
      await plan.clock.advance(25_000);
      await plan.write('a');
      await plan.clock.advance(35_000);
      const { counts, alarms } = cluster.nodes.get(1)!.status();
      const { recoverableFromRevision: first = NaN, recoverableToRevision: last = NaN } = counts;
      const { recoverableFromMs: fromMs = NaN, recoverableToMs: toMs = NaN } = counts;
      expect([alarms, counts['verifiedToRevision']]).toEqual([[], last]);
      expect(last).toBeGreaterThanOrEqual(plan.moments.at(-1)!.revision);
      const revisions = [
        first,
        last,
        ...plan.moments.map((each) => each.revision).filter((each) => each >= first),
      ];
      for (const revision of revisions)
        expect(await plan.restore({ revision })).toEqual(
          plan.moments.findLast((each) => each.revision <= revision)?.keys ?? {},
        );
      for (const { wallMs, keys } of plan.moments.filter(
        (each) => each.wallMs >= fromMs && each.wallMs <= toMs,
      ))
        expect(await plan.restore({ wallMs })).toEqual(keys);
      for (const wallMs of [fromMs, toMs]) await plan.restore({ wallMs });
    } finally {
      await plan.stop();
    }
  },
);
