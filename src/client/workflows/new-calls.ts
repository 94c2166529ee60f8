/** Validates the arguments of `run`'s calls, and returns what the cluster records of them. */

import { inspect } from 'node:util';
import {
  ATTEMPTS_MAX,
  MESSAGE_BYTES_MAX,
  WAIT_SIGNALS_MAX,
} from '../../core/machine/features/queue/queue-limits.ts';
import type { NewCall } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import type { Rules } from '../../lib/base/read-fields.ts';
import { checkArguments, type Signature } from '../../lib/base/read-options.ts';
import { toValue } from '../bytes.ts';
import { JOB_ATTEMPTS_DEFAULT } from '../jobs/define-job.ts';
import { toStepName } from '../jobs/job-signal.ts';
import { type PointInTime, toWallMs } from '../point-in-time.ts';
import type { ChildOptions, WorkflowStepOptions } from './workflow-run.ts';

export const CHILD: Signature<Rules<ChildOptions<never>>> = {
  call: 'run.child()',
  at: 3,
  known: { undo: true, pivot: 'boolean' },
};
export const STEP: Signature<Rules<WorkflowStepOptions<never>>> = {
  call: 'run.step()',
  at: 2,
  known: { ...CHILD.known, attempts: true, retryMs: true, timeoutMs: true },
};
export const WAIT: Signature<{ timeoutMs: true }> = {
  call: 'run.waitFor()',
  at: 1,
  known: { timeoutMs: true },
};

export function newStep(name: string, action: unknown, options: WorkflowStepOptions<never>): NewCall {
  const { attempts = JOB_ATTEMPTS_DEFAULT, retryMs, timeoutMs = 1 } = options;
  demand(typeof action === 'function', 'a function as its action');
  demand(
    Number.isInteger(attempts) && attempts >= 1 && attempts <= ATTEMPTS_MAX,
    `\`attempts\` from 1 to ${ATTEMPTS_MAX}`,
  );
  demand(retryMs === undefined || typeof retryMs === 'function', 'a function as `retryMs`');
  demand(typeof timeoutMs === 'number' && timeoutMs > 0, 'a positive `timeoutMs`');
  return {
    kind: 'step',
    name,
    attemptsMax: attempts,
    ...undoOf(options),
    ...(isPivot(options) && { isPivot: true }),
  };
}

export function newChild(name: string, options: ChildOptions<never>): NewCall {
  return {
    kind: 'child',
    name,
    attemptsMax: JOB_ATTEMPTS_DEFAULT,
    ...undoOf(options),
    ...(isPivot(options) && { sharesPivot: true }),
  };
}

export function newWait(
  signals: readonly string[],
  options: { readonly timeoutMs?: number | undefined },
  declared: ReadonlyMap<string, unknown>,
): NewCall {
  const { timeoutMs = Infinity } = options;
  demand(signals.length >= 1 && signals.length <= WAIT_SIGNALS_MAX, `1 to ${WAIT_SIGNALS_MAX} signals`);
  for (const name of signals)
    demand(declared.has(name), `the signal ${JSON.stringify(name)} in the \`signals\` of its definition`);
  const timeout = timeoutMs === Infinity ? undefined : { delayMs: wholeMs(timeoutMs) };
  return { kind: 'wait', name: toStepName(signals.join(' or ')), signals, ...timeout };
}

export function newSleep(name: string, durationMs: number): NewCall {
  checkArguments(arguments, { call: 'run.sleep()', count: 2 });
  return { kind: 'wait', name, delayMs: wholeMs(durationMs) };
}

export function newSleepUntil(name: string, time: PointInTime): NewCall {
  checkArguments(arguments, { call: 'run.sleepUntil()', count: 2 });
  const wallMs = toWallMs(time);
  demand(!Number.isNaN(wallMs), `a valid date, not ${inspect(time)}`);
  return { kind: 'wait', name, dueWallMs: Math.max(0, wallMs) };
}

/** Returns the serialized input of a child or a restart as bytes. */
export function inputBytes(text: string): Uint8Array {
  const body = toValue(text);
  demand(body.length <= MESSAGE_BYTES_MAX, `an input of at most ${MESSAGE_BYTES_MAX} bytes`);
  return body;
}

function isPivot({ pivot = false }: ChildOptions<never>): boolean {
  demand(typeof pivot === 'boolean', 'true or false as `pivot`');
  return pivot;
}

function undoOf({ undo }: Pick<WorkflowStepOptions<never>, 'undo'>): Pick<NewCall, 'hasUndo'> {
  demand(undo === undefined || typeof undo === 'function', 'a function as `undo`');
  return undo === undefined ? {} : { hasUndo: true };
}

/** A negative duration is no error, since it may be computed from a time that has passed. */
function wholeMs(ms: number): number {
  demand(typeof ms === 'number' && ms <= TTL_MAX_MS, `a duration of up to ${TTL_MAX_MS} ms, not ${ms}`);
  return Math.max(0, Math.ceil(ms));
}

function demand(isMet: boolean, needed: string): void {
  if (!isMet) throw new TypeError(`it needs ${needed}`);
}
