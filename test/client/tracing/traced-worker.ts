/** A process with its own SDK that works on the workflow `order`, and prints each span as a line of JSON. */

import { z } from 'zod';
import { connect, defineWorkflow } from '../../../src/index.ts';
import { inOwnSpan, registerSdk } from './fixture.ts';

registerSdk((span) => console.info(JSON.stringify(span)));
const client = connect(undefined, { timeoutMs: 60_000 });
const INPUT = z.object({ text: z.string() });
const parcel = defineWorkflow('parcel', { input: INPUT });
client.workflow(parcel).work(async (_, run) => {
  await run.step('print', () => 1);
});
client.workflow(defineWorkflow('order', { input: INPUT })).work(async (input, run) => {
  await run.step('charge', () => inOwnSpan('POST /payments', () => client.kv.put('paid', input.text)));
  await run.child('ship', parcel, input);
  await run.step('notify', () => 1);
});
