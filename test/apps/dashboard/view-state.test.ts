import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import { LiveState } from '../../../src/apps/dashboard/page/live-state.ts';
import { ViewFeed } from '../../../src/apps/dashboard/sources/view-feed.ts';
import { ViewState } from '../../../src/apps/dashboard/sources/view-state.ts';
import { connect } from '../../../src/client/client.ts';

test('pages of one viewer share one source, and each page gets only its own updates', async () => {
  await using client = connect('127.0.0.1:1');
  const rows = [{ id: 1 }, { id: 2 }];
  let [started, ended] = [0, 0];
  const waiting: ((list: readonly object[]) => void)[] = [];
  async function* source({ signal }: { readonly signal: AbortSignal }): AsyncGenerator<object> {
    started++;
    signal.addEventListener('abort', () => ended++);
    for (let list: readonly object[] = rows; ;) {
      yield { list };
      list = await new Promise((resolve) => waiting.push(resolve));
    }
  }
  const context = { client, guide: GATEWAY_GUIDE, query: new URLSearchParams('view=a') };
  const [one, other] = [1, 2].map(() => new ViewFeed(ViewState.of(source, context), () => undefined));
  await nextTurn();
  const page = new LiveState();
  page.apply({ ...one?.take(), more: false });
  waiting.pop()?.([{ id: 3 }, { id: 1 }]);
  await nextTurn();
  const update = one?.take() ?? {};
  expect(update).toEqual({ lists: { list: [{ id: 3 }, 0] } });
  page.apply({ ...update, more: false });
  expect(page.snapshot.parts['list']).toEqual([{ id: 3 }, { id: 1 }]);
  expect(one?.hasChanges).toBe(false);
  expect(other?.take()).toEqual({ parts: { list: [{ id: 3 }, { id: 1 }], problem: '', isDenied: false } });
  one?.close();
  expect([started, ended]).toEqual([1, 0]);
  other?.close();
  expect([started, ended]).toEqual([1, 1]);
});
