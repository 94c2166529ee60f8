import type { SessionStamp } from '../../core/machine/framework/command.ts';
import type { Consistency } from '../../core/replica/shared/input.ts';
import type { ReplicaReply } from '../../core/replica/shared/output.ts';
import type { ErrorCode } from '../../lib/base/errors.ts';
import type { Index, Revision } from '../../lib/base/flavor.ts';

/** One request issued by a workload. */
export type SimulatedCall =
  | { readonly kind: 'command'; readonly machine: string; readonly body: unknown }
  | {
      readonly kind: 'query';
      readonly machine: string;
      readonly body: unknown;
      readonly consistency: Consistency;
      readonly maxStaleMs?: number;
    };

/** A client's call to the cluster and its response. Times are virtual, in µs. */
export interface CallRecord {
  readonly client: number;
  readonly call: SimulatedCall;
  /** Session id and sequence number of a command. Undefined for queries and for commands of the `sessions` state machine. */
  readonly stamp: SessionStamp | undefined;
  readonly callUs: number;
  readonly returnUs: number;
  readonly answer: SimulatedResponse;
}

/** A node's reply, with the `wallMs` of `SimulatedResponse`. */
export type TimedReply = ReplicaReply & { readonly wallMs?: number | undefined };

/** Outcome of a call. */
export type SimulatedResponse =
  | {
      readonly kind: 'ok';
      readonly result: unknown;
      readonly revision: Revision;
      readonly index: Index;
      /** Maximum staleness of a query's result: 0 if it is up to date, undefined if unknown. */
      readonly staleMs?: number | undefined;
      /** @internal The cluster's wall-clock time at the node that responded. */
      readonly wallMs?: number | undefined;
    }
  /** The call definitely had no effect. */
  | { readonly kind: 'refused'; readonly code: ErrorCode }
  /** The call may have taken effect, or may still do so. */
  | { readonly kind: 'unknown' };
