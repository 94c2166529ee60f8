import { CALL_OPTIONS } from '../../client/calls/option-rules.ts';
import type { CallOptions } from '../../client/options.ts';
import { pickFields } from '../../lib/base/read-fields.ts';

/** Returns a request's options for a read. They lack its `actor`, to whom only a change is attributed. */
export function readCall(call: CallOptions): CallOptions {
  return pickFields(call, CALL_OPTIONS);
}
