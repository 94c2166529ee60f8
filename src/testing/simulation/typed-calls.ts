import type {
  AnswerOf,
  CommandsOf,
  DefinedMachine,
  QueriesOf,
  ResultOf,
} from '../../core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import { UNKNOWN_KIND } from '../../core/machine/framework/parse.ts';
import type { SimulatedResponse, SimulatedCall } from './calls.ts';
import { Violation } from './violation.ts';
import type { Submit, Workload } from './workloads/workload.ts';

/** The outcome of a call, with a typed result. */
export type TypedAnswer<Result> =
  | (Extract<SimulatedResponse, { readonly kind: 'ok' }> & { readonly result: Result })
  | Exclude<SimulatedResponse, { readonly kind: 'ok' }>;

/** Sends calls to one state machine, with typed bodies and results. */
export interface TypedCalls<Definition> {
  command<const Command extends CommandsOf<Definition>>(
    body: Command,
    done?: (response: TypedAnswer<ResultOf<Definition, Command['kind']>>) => void,
  ): void;
  /** Sends a linearizable query. */
  query<const Query extends QueriesOf<Definition>>(
    body: Query,
    done?: (response: TypedAnswer<AnswerOf<Definition, Query['kind']>>) => void,
  ): void;
}

/** Returns typed calls for a workload, to a state machine created with `defineMachine`. */
export function callsTo<Definition>(
  { name: machine }: DefinedMachine<Definition>,
  submit: Submit,
): TypedCalls<Definition> {
  // The casts to `Done` are safe, because the state machine returns the declared result type for each kind of call.
  type Done = (response: SimulatedResponse) => void;
  return {
    command: (body, done) => submit({ kind: 'command', machine, body }, done as Done | undefined),
    query: (body, done) =>
      submit({ kind: 'query', machine, body, consistency: 'linearizable' }, done as Done | undefined),
  };
}

/**
 * Wraps a workload so that the run fails on calls that a node would reject, such as a call with a misspelt field.
 * Without this check, such calls would never reach the state machine, and every invariant would hold trivially.
 */
export function checkedWorkload(workload: Workload, machines: readonly AnyMachine[]): Workload {
  const named = new Map(machines.map((machine) => [machine.name, machine as DefinedMachine<unknown>]));
  const checked: Workload = {
    name: workload.name,
    next: (random, submit) =>
      workload.next(random, (call, done) => {
        const problem = validationError(named.get(call.machine), call);
        if (problem !== undefined)
          throw new Violation('a workload sends only what its machine takes', problem);
        submit(call, done);
      }),
  };
  return workload.check === undefined ? checked : { ...checked, check: (run) => workload.check?.(run) };
}

/** Returns why a state machine's parser rejects a call; undefined if it accepts it, or if that cannot be known. */
export function validationError(
  machine: DefinedMachine<unknown> | undefined,
  call: SimulatedCall,
): string | undefined {
  if (machine?.plainKinds === undefined) return undefined;
  const kind = (call.body as { readonly kind?: unknown } | null)?.kind;
  const parsed = call.kind === 'command' ? machine.parseCommand(call.body) : machine.parseQuery(call.body);
  const isChecked = typeof kind !== 'string' || machine.plainKinds.has(kind);
  const isKnown = parsed.kind === 'parsed' || !parsed.message.startsWith(UNKNOWN_KIND);
  return parsed.kind === 'malformed' && (isChecked || !isKnown) ? parsed.message : undefined;
}
