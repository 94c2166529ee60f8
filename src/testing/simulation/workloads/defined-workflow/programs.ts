/** The simulated handlers. Each makes the calls of one stage in one turn, and awaits all of them before the next stage. */

import type { NewCall } from '../../../../core/machine/features/queue/workflow/workflow-types.ts';

export const ORDERS = 'order-runs';
export const PARCELS = 'parcel-runs';
export const WORKFLOW_QUEUES: readonly string[] = [ORDERS, PARCELS];
/** Prefix of the keys that attempts write together with their results. */
export const EFFECTS = 'effect/';
/** The calls whose failures a handler throws. After any other failure, it gives up. */
export const THROWN: readonly string[] = ['charge', 'parcel-2', 'book'];

const ATTEMPTS = 3;
const PACKING_MS = 3_000;
const PICKUP_MS = 200;

/** Returns the stages of a run that has begun under this version. Version 2 adds a step. */
export function stagesOf(queue: string, version: number): readonly (readonly NewCall[])[] {
  if (queue === PARCELS)
    return [
      [step('label', { hasUndo: true })],
      [{ kind: 'wait', name: 'pickup', delayMs: PICKUP_MS }, step('book', {})],
    ];
  return [
    [step('reserve', { hasUndo: true })],
    ...(version >= 2 ? [[step('invoice', { hasUndo: true })]] : []),
    [
      step('charge', { hasUndo: true }),
      step('notify', { attemptsMax: 1 }),
      { kind: 'child', name: 'parcel-1', attemptsMax: ATTEMPTS, hasUndo: true },
      { kind: 'child', name: 'parcel-2', attemptsMax: ATTEMPTS },
    ],
    [{ kind: 'wait', name: 'packed', signals: ['packed'], delayMs: PACKING_MS }],
    [step('ship', { isPivot: true })],
  ];
}

/** Returns the calls of a turn; undefined if the handler returns in it. */
export function callsOfTurn(queue: string, version: number, turn: number): readonly NewCall[] | undefined {
  let made = 0;
  for (const stage of stagesOf(queue, version)) {
    if (turn <= made) return turn === made ? stage : [];
    made += stage.length;
  }
  return turn < made ? [] : undefined;
}

/** Returns the name of the call with this number. */
export function nameOfCall(queue: string, version: number, call: number): string {
  return stagesOf(queue, version).flat()[call]?.name ?? `call ${call}`;
}

function step(name: string, options: Partial<NewCall>): NewCall {
  return { kind: 'step', name, attemptsMax: ATTEMPTS, ...options };
}
