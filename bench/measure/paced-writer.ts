/** The process of `besidePacedPuts`. It sends one message when its load begins, and the result after it is told to stop. */

import { connect } from '../../src/client/client.ts';
import { VALUE } from '../benchmarks/keys.ts';
import { runAll } from './closed-load.ts';
import { runPaced } from './paced-load.ts';

const WARM_UP_PUTS = 300;

const [perSecond, ...endpoints] = process.argv.slice(2);
const client = connect(endpoints);
const put = async (at: number): Promise<void> => void (await client.kv.put(`others/${at % 100}`, VALUE));
let isOver = false;
process.once('message', () => (isOver = true));
process.once('disconnect', () => process.exit());
await runAll(put, { inFlight: 1, count: WARM_UP_PUTS });
process.send?.('started');
process.send?.(await runPaced(put, Number(perSecond), () => isOver));
