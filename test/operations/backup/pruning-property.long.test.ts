/** Generated backup plans with scheduled backups and every way of pruning, before and after reverts of all nodes. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { cases } from '../../support/cases.ts';
import { type Moment, PRUNING_WAYS, RevertedSite } from './reverted-site.ts';

const KINDS = [...PRUNING_WAYS, 'write', 'write', 'next day', 'unplan', 'copy', 'revert', 'revert'] as const;
type Step = readonly [kind: (typeof KINDS)[number], pick: number];

/** A site, and the model of what must stay restorable. Its shipper runs only during a write. */
class Plan {
  readonly #site: RevertedSite;
  readonly #lostBackups = new Set<string>();
  readonly #lostMoments: Moment[] = [];
  /** The shipped moments of the present history. */
  #shipped: readonly Moment[];
  #copy: { readonly shipped: readonly Moment[]; readonly backups: ReadonlyMap<string, string> };

  constructor(site: RevertedSite) {
    this.#site = site;
    this.#shipped = [...site.moments];
    this.#copy = { shipped: this.#shipped, backups: this.#backups() };
  }

  async perform([kind, pick]: Step): Promise<void> {
    const site = this.#site;
    const before = this.#backups();
    if (kind === 'write') await this.#write();
    else if (kind === 'next day') site.clock.set(site.clock.nowMs() + DAY_MS);
    else if (kind === 'unplan') await new BackupsClient(site.client).unplan('main');
    else if (kind === 'revert') await this.#revert([0, 2, 60][pick % 3]!);
    else if (kind === 'copy') {
      await site.copyNodes();
      this.#copy = { shipped: this.#shipped, backups: this.#backups() };
    } else await this.#prune(kind, pick % 2 === 0 ? 0 : DAY_MS);
    const after = this.#backups();
    for (const [file, content] of before) expect(after.get(file) ?? content).toBe(content);
    expect([...this.#lostBackups].filter((file) => !after.has(file))).toEqual([]);
  }

  async #write(): Promise<void> {
    this.#site.ship();
    const moment = await this.#site.write();
    if (await this.#site.isShipped(moment)) this.#shipped = [...this.#shipped, moment];
    await this.#site.shipping.stop();
  }

  async #revert(writes: number): Promise<void> {
    await this.#site.revertNodes(writes);
    const lost = [...this.#backups().keys()].filter((file) => !this.#copy.backups.has(file));
    for (const file of lost) this.#lostBackups.add(file);
    this.#lostMoments.push(...this.#shipped.slice(this.#copy.shipped.length));
    this.#shipped = this.#copy.shipped;
  }

  async #prune(way: (typeof PRUNING_WAYS)[number], logMs: number): Promise<void> {
    const restorable = await this.#restorable([...this.#lostMoments, ...(logMs > 0 ? this.#shipped : [])]);
    await this.#site.prune(way, logMs);
    expect(await this.#restorable(restorable)).toEqual(restorable);
    if (way !== 'command') return;
    const { lost } = await new BackupsClient(this.#site.client).history({});
    expect(new Set(lost.filter(({ log }) => log === undefined).map(({ file }) => file))).toEqual(
      this.#lostBackups,
    );
  }

  /** Returns the moments that some full backup and the log restore exactly. */
  async #restorable(moments: readonly Moment[]): Promise<readonly Moment[]> {
    const sources = [...this.#backups().keys()].map((file) => join(this.#site.directory, file));
    const found: Moment[] = [];
    for (const moment of moments) {
      const states = sources.map((source) =>
        this.#site.restore({ revision: moment.revision }, source).catch(() => undefined),
      );
      if ((await Promise.all(states)).some((keys) => isDeepStrictEqual(keys, moment.keys)))
        found.push(moment);
    }
    return found;
  }

  #backups(): ReadonlyMap<string, string> {
    const files = this.#site.files().filter((file) => file.includes('.backup'));
    return new Map(files.map((file) => [file, readFileSync(join(this.#site.directory, file), 'base64')]));
  }
}

const steps = fc.array<Step>(fc.tuple(fc.constantFrom(...KINDS), fc.nat(5)), { minLength: 8, maxLength: 16 });

/** The reverted cluster catches up on a slot whose backup it has lost. */
const REPEATED_SLOT = (
  ['next day', 'write', 'schedule', 'write', 'revert', 'schedule', 'command'] as const
).map((kind): Step => [kind, 2]);

const CASES = await fc.sample<[boolean, Step[]]>(fc.tuple(fc.boolean(), steps), {
  numRuns: cases(30),
  examples: [
    [false, REPEATED_SLOT],
    [true, REPEATED_SLOT],
  ],
});

test.each(CASES)(
  'what was restorable and within retention stays restorable: %j %j',
  async (isEncrypted, chosen) => {
    await using site = await RevertedSite.start({ isEncrypted });
    await site.copyNodes();
    const plan = new Plan(site);
    for (const step of chosen) await plan.perform(step);
  },
);
