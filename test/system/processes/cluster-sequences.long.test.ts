/** Generated sequences of `cluster` commands, compared with a model after each command. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connectLocal } from '../../../cluster/connect-local.ts';
import { START } from '../../stress/interruptions/scenarios.ts';
import { Workspace } from '../../stress/interruptions/workspace.ts';
import { cases } from '../../support/cases.ts';
import { TIMEOUT_MS } from '../../support/until.ts';
import type { Status } from './per-test-cluster.ts';

const IDS = [1, 2, 3];
const VERBS = ['start', 'stop', 'kill', 'restart', 'pause', 'resume', 'partition', 'heal'] as const;
/** Timeout in ms of a put that must fail. */
const REFUSAL_MS = 1_500;

type Verb = (typeof VERBS)[number];

/** Three nodes. A partition isolates one of them. */
class Model {
  readonly #states = new Map<number, 'running' | 'paused' | 'stopped' | 'killed'>(
    IDS.map((id) => [id, 'stopped']),
  );
  #isolated: number | undefined;
  /** Paused nodes that have missed a heal. */
  #unhealed: readonly number[] = [];

  /** Returns the command's exit status. */
  apply(verb: Verb, id: number): number {
    const living = this.#where('running', 'paused');
    if (['kill', 'pause', 'resume'].includes(verb) && !living.includes(id)) return 1;
    if (verb === 'start')
      for (const each of living.length === 0 ? IDS : this.#where('stopped'))
        this.#states.set(each, 'running');
    if (verb === 'stop') for (const each of living) this.#states.set(each, 'stopped');
    if (verb === 'kill') this.#states.set(id, 'killed');
    if (verb === 'pause') this.#states.set(id, 'paused');
    if (verb === 'restart' || verb === 'resume') this.#states.set(id, 'running');
    if (verb === 'partition') this.#isolated = id;
    if (verb === 'heal' && this.#isolated !== undefined) {
      this.#unhealed = living;
      this.#isolated = undefined;
    }
    this.#unhealed = this.#unhealed.filter((each) => this.#states.get(each) === 'paused');
    return 0;
  }

  /** The nodes that form a quorum; empty if there is none. */
  get quorum(): readonly number[] {
    const connected = this.#where('running').filter((id) => id !== this.#isolated);
    return connected.length >= 2 ? connected : [];
  }

  get status(): object {
    return {
      processes: Array.from(this.#states.values(), (state) => (state === 'killed' ? 'stopped' : state)),
      isPartitioned: this.#isolated !== undefined || this.#unhealed.length > 0,
      hasLeader: this.quorum.length > 0,
    };
  }

  #where(...states: readonly string[]): readonly number[] {
    return IDS.filter((id) => states.includes(this.#states.get(id)!));
  }
}

const step = fc.tuple(fc.constantFrom(...VERBS), fc.constantFrom(...IDS)).map((words) => words.join(' '));
const sequence = fc.array(step, { minLength: 10, maxLength: 10 }).map((steps) => steps.join(', '));
const EXAMPLES = [
  'partition 3, pause 3, heal, resume 3, pause 1, partition 1, resume 1',
  'kill 2, start, kill 1, start, kill 3, start, stop, restart 1, start',
];

test.each([...EXAMPLES, ...(await fc.sample(sequence, { numRuns: cases(6) }))])(
  'a cluster follows the model: %s',
  async (steps) => {
    await using space = new Workspace();
    const model = new Model();
    for (const words of ['start', ...steps.split(', ')]) {
      const [verb, id] = words.split(' ') as [Verb, string?];
      const { status, text } = await space.start(lineOf(verb, Number(id))).ended;
      expect(status, `${words}: ${text}`).toBe(model.apply(verb, Number(id)));
      await expect.poll(() => readStatus(space), { message: words }).toEqual(model.status);
      const { quorum } = model;
      await using client = connectLocal(space.cluster, quorum.length > 0 ? TIMEOUT_MS : REFUSAL_MS);
      const [put] = await Promise.allSettled([client.kv.put('step', words)]);
      expect(put, `a put after ${words}`).toMatchObject({
        status: quorum.length > 0 ? 'fulfilled' : 'rejected',
      });
      if (quorum.length > 0)
        await expect
          .poll(() => space.roles(), { message: words })
          .toEqual(IDS.map((each) => (quorum.includes(each) ? 'voter' : 'silent')));
    }
    await space.stopCluster();
  },
);

function lineOf(verb: Verb, id: number): string {
  if (verb === 'start') return START;
  if (verb === 'partition') return `cluster partition ${id}/${IDS.filter((each) => each !== id).join()}`;
  return verb === 'stop' || verb === 'heal' ? `cluster ${verb}` : `cluster ${verb} ${id}`;
}

async function readStatus(space: Workspace): Promise<object> {
  const { nodes, partition, leader } = JSON.parse(
    (await space.start('cluster status --json').ended).text,
  ) as Status;
  return {
    processes: nodes.map(({ process }) => process),
    isPartitioned: partition !== undefined,
    hasLeader: leader !== undefined,
  };
}
