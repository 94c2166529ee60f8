import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import { LiveState } from '../../../src/apps/dashboard/page/live-state.ts';
import { ViewFeed } from '../../../src/apps/dashboard/sources/view-feed.ts';
import { ViewState } from '../../../src/apps/dashboard/sources/view-state.ts';
import { connect } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';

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

test('neither an open page nor a new one has the data of a view that is denied', async () => {
  await using client = connect('127.0.0.1:1');
  const denial = Promise.withResolvers<never>();
  async function* source(): AsyncGenerator<object> {
    yield { value: 'secret' };
    await denial.promise;
  }
  const context = { client, guide: GATEWAY_GUIDE, query: new URLSearchParams() };
  const open = () => new ViewFeed(ViewState.of(source, context), () => undefined);
  const [feed, page] = [open(), new LiveState()];
  await nextTurn();
  page.apply({ ...feed.take(), more: false });
  expect(page.snapshot.parts['value']).toBe('secret');
  denial.reject(new StoreError('DENIED', 'no role'));
  await nextTurn();
  page.apply({ ...feed.take(), more: false });
  const later = open();
  for (const parts of [page.snapshot.parts, later.take().parts])
    expect(parts).toEqual({ problem: 'no role', isDenied: true });
  for (const each of [feed, later]) each.close();
});

test('a page keeps its data when it reconnects in the same epoch, and discards it in another', () => {
  const page = new LiveState();
  page.apply({ epoch: 'first', parts: { value: 'secret' }, more: false });
  page.apply({ page: '1', epoch: 'first', more: false });
  expect(page.snapshot).toMatchObject({ parts: { value: 'secret' }, resets: 0 });
  page.apply({ page: '1', epoch: 'second', more: false });
  expect([page.snapshot.parts, page.snapshot.resets]).toEqual([{}, 1]);
});
