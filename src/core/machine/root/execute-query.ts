/** Executes queries, either synchronously or in steps that interleave with other work. */

import { type Codec, EncodedValue } from '../../../lib/base/codec.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { SpacesView } from '../../records/spaces-view.ts';
import type { ReadSpaces } from '../../records/spaces.ts';
import type { AnyBuiltInMachine } from '../framework/built-in-machine.ts';
import type { AnyMachine } from '../framework/machine.ts';
import { readRootState } from '../framework/root-records.ts';
import { complete, isSteps, type Steps } from '../framework/steps.ts';
import { isBuiltIn } from './built-in-requests.ts';
import { checkQueryResult } from './custom-value-limits.ts';
import { failureMessage } from './run-machine.ts';
import { activeMachine, whyQueryIsEarly } from './versions/active-machine.ts';
import { MACHINES } from './versions/machines-requests.ts';

/** Outcome of a query. */
export type QueryOutcome =
  | {
      readonly kind: 'answered';
      readonly result: unknown;
      /** Approximate size of the result when encoded. */
      readonly bytes: number;
      readonly revision: Revision;
    }
  | {
      readonly kind: 'refused';
      readonly code: 'UNKNOWN_MACHINE' | 'MACHINE_FAILED' | 'TOO_BUSY' | 'VERSION_UNSUPPORTED';
      readonly message: string;
    };

/** Executes a query synchronously, including all of its steps. */
export function executeQuery(machine: AnyMachine, spaces: ReadSpaces, body: unknown): QueryOutcome {
  try {
    const result = complete(queryMachine(machine, spaces, body));
    return succeeded(machine, result, readRootState(spaces).revision);
  } catch (error) {
    return failed(machine, error, body);
  }
}

/** Like `executeQuery`, but returns undefined if the query needs steps; see `OpenQuery`. */
export function executeShortQuery(
  machine: AnyMachine,
  spaces: ReadSpaces,
  body: unknown,
): QueryOutcome | undefined {
  const early = whyQueryIsEarly(machine, spaces, body);
  if (early !== undefined) return { kind: 'refused', code: 'VERSION_UNSUPPORTED', message: early };
  try {
    const result = queryMachine(machine, spaces, body);
    return isSteps(result) ? undefined : succeeded(machine, result, readRootState(spaces).revision);
  } catch (error) {
    return failed(machine, error, body);
  }
}

/**
 * A long query that executes in steps against a snapshot of the records taken at its start. The caller must close
 * it: until then, the old value of every changed record stays in memory.
 */
export class OpenQuery {
  readonly #machine: AnyMachine;
  readonly #body: unknown;
  readonly #view: SpacesView;
  readonly #revision: Revision;
  readonly #steps: Steps<unknown>;
  #stepCount = 0;

  constructor(machine: AnyMachine, tree: RecordTree, body: unknown, codec?: Codec) {
    this.#machine = machine;
    this.#body = body;
    this.#revision = readRootState(tree).revision;
    this.#view = new SpacesView(tree, spacesFor(machine, body));
    this.#steps = stepsOf(machine, this.#view, body, codec);
  }

  /** Work done so far: 1 for each step, 1 for each record read, and 1 for each KiB of values. */
  get work(): number {
    return this.#stepCount + this.#view.work;
  }

  /** Bytes of old values retained for this query. */
  get heldBytes(): number {
    return this.#view.heldBytes;
  }

  /**
   * Continues the query for about `work` units of work. Returns undefined if the query is unfinished. Otherwise
   * returns the outcome, and must not be called again.
   */
  advance(work: number): QueryOutcome | undefined {
    const end = this.work + work;
    try {
      do {
        const step = this.#steps.next();
        if (step.done === true) return this.#outcomeOf(step.value);
        this.#stepCount++;
      } while (this.work < end);
      return undefined;
    } catch (error) {
      const { abortReason } = this.#view;
      if (abortReason !== undefined) return { kind: 'refused', code: 'TOO_BUSY', message: abortReason };
      return failed(this.#machine, error, this.#body);
    }
  }

  #outcomeOf(result: unknown): QueryOutcome {
    const bytes = encodedBytes(result);
    if (bytes === undefined) return succeeded(this.#machine, result, this.#revision);
    return { kind: 'answered', result, bytes, revision: this.#revision };
  }

  close(): void {
    this.#view.close();
  }
}

function queryMachine(machine: AnyBuiltInMachine, spaces: ReadSpaces, body: unknown, codec?: Codec): unknown {
  const records = spaces.space(machine.name);
  if (!isBuiltIn(machine.name)) return activeMachine(machine, spaces).query(records, body);
  if (codec === undefined || machine.queryToSend === undefined) return machine.query(records, body, spaces);
  return machine.queryToSend(records, body, spaces, codec);
}

/** Returns the size of the pre-encoded list in a result; undefined if there is none. */
function encodedBytes(result: unknown): number | undefined {
  const { entries } = (result ?? {}) as { readonly entries?: unknown };
  return entries instanceof EncodedValue ? entries.bytes.length : undefined;
}

function spacesFor(machine: AnyMachine, body: unknown): readonly string[] {
  const { name } = machine;
  return isBuiltIn(name) ? (machine.spacesFor?.(body) ?? [name]) : [name, MACHINES];
}

function* stepsOf(
  machine: AnyMachine,
  spaces: ReadSpaces,
  body: unknown,
  codec: Codec | undefined,
): Steps<unknown> {
  const result = queryMachine(machine, spaces, body, codec);
  return isSteps(result) ? yield* result : result;
}

function succeeded(machine: AnyMachine, result: unknown, revision: Revision): QueryOutcome {
  return { kind: 'answered', result, bytes: checkQueryResult(machine, result), revision };
}

function failed(machine: AnyMachine, error: unknown, body: unknown): QueryOutcome {
  const message = `${machine.name}: ${failureMessage(error)}`;
  machine.onFailure?.(error, 'query', body);
  return { kind: 'refused', code: 'MACHINE_FAILED', message };
}
