/** Every public method of the client, its parts, and the objects that they return, with valid arguments. */

import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { Transaction } from '../../../src/client/txn/transaction.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { CLIENT_ENTRY_POINTS, PARTS } from '../../stress/permissions/entry-points/client-entry-points.ts';
import { ticket, viewedTickets as tickets } from '../collection/fixture.ts';

export type Methods = Record<string, (...given: unknown[]) => unknown>;

const JOB = defineJob('x');
const FLOW = defineWorkflow('x', { signals: { x: true } });
const LINE = { productId: 1, quantity: 1 };
const RANGE = { prefix: 'x' };

const transactionOf = (client: Client): Transaction => new Transaction(client.channel, () => ({}));

async function messageOf(client: Client) {
  await client.queue('received').send('1');
  return (await client.queue('received').receive())[0]!;
}

/** The objects that have public methods, besides `PARTS`. */
const RETURNED: Readonly<Record<string, (client: Client) => object | Promise<object>>> = {
  op: () => op,
  tx: transactionOf,
  'tx.collection()': (client) => transactionOf(client).collection(tickets),
  'queue().op': (client) => client.queue('x').op,
  'shop.orders.op': ({ shop }) => shop.orders.op,
  'job().op': (client) => client.job(JOB).op,
  'workflow().op': (client) => client.workflow(FLOW).op,
  'collection().op': (client) => client.collection(tickets).op,
  message: messageOf,
  'message.op': async (client) => (await messageOf(client)).op,
  lease: ({ leases }) => leases.grant({ ttlMs: 10_000 }),
  held: ({ locks }) => locks.semaphore('held', 1_000).acquire(),
  registration: ({ registry }) => registry.register({ service: 'x', address: 'h', port: 1 }),
};

const OWNERS: Readonly<Record<string, (client: Client) => unknown>> = { ...PARTS, ...RETURNED };

/** The arguments of the methods that `CLIENT_ENTRY_POINTS` does not call. */
const ARGUMENTS: Readonly<Record<string, readonly unknown[]>> = {
  ready: [],
  machine: ['kv'],
  txn: [],
  queue: ['x'],
  job: [JOB],
  workflow: [FLOW],
  collection: [tickets],
  statusAll: [],
  'locks.mutex': ['x'],
  'locks.readWrite': ['x'],
  'locks.semaphore': ['x', 2],
  'locks.election': ['x'],
  'locks.shards': ['x', 1],
  'locks.shards().of': ['x'],
  'locks.barrier': ['x'],
  'locks.counter': ['x'],
  'past.erasures': [],
  'auth.mode': [],
  'secrets.list': [],
  'secrets.put': ['x', 'y'],
  'secrets.encrypt': ['x', 'y'],
  'txn().if': ['x', 'version', '=', 1],
  'txn().ifHeld': ['x', 1],
  'op.get': ['x'],
  'op.put': ['x', 'y'],
  'op.delete': ['x'],
  'op.range': [RANGE],
  'op.count': [RANGE],
  'op.deleteRange': [RANGE],
  'op.command': ['shop', { kind: 'delete-user', userId: 1 }],
  'tx.get': ['x'],
  'tx.range': [RANGE],
  'tx.collection': [tickets],
  'tx.put': ['x', 'y'],
  'tx.delete': ['x'],
  'tx.collection().get': ['t1'],
  'tx.collection().getMany': [['t1']],
  'tx.collection().getBy': ['byEmail', 'a'],
  'tx.collection().insert': [ticket(1)],
  'tx.collection().insertMany': [[ticket(1)]],
  'tx.collection().upsert': [ticket(1)],
  'tx.collection().upsertBy': ['byEmail', ticket(1)],
  'tx.collection().update': ['t1', {}],
  'tx.collection().delete': ['t1'],
  'tx.collection().increment': ['t1', 'views'],
  'tx.collection().deleteMany': ['id'],
  'tx.collection().updateMany': ['id', {}, {}],
  'tx.collection().query': ['id'],
  'tx.collection().scan': [],
  'tx.collection().count': [],
  'queue().op.send': ['x'],
  'queue().op.acknowledge': [{ id: 1, receipt: 1 }],
  'shop.orders.op.create': [{ userId: 1, ...LINE }],
  'shop.orders.op.place': [{ userId: 1, lines: [LINE] }],
  'shop.orders.op.openCart': [1, [LINE]],
  'shop.orders.op.cartOf': [1],
  'shop.orders.op.setLine': [1, LINE],
  'shop.orders.op.checkout': [1, {}],
  'shop.orders.op.changeAddress': [1, { city: 'Bonn' }],
  'shop.orders.op.setMeta': [1, {}],
  'shop.orders.op.pay': [1],
  'shop.orders.op.recordPayment': [1, { provider: 'p', reference: 'r', amountMinor: 1, state: 'captured' }],
  'shop.orders.op.refund': [1, { amountMinor: 1 }],
  'shop.orders.op.settleRefund': [1, 1, true],
  'shop.orders.op.writeOff': [1],
  'shop.orders.op.confirm': [1],
  'shop.orders.op.confirmReceipt': [1],
  'shop.orders.op.cancel': [1],
  'job().op.send': [{}],
  'job().op.cancel': [1],
  'workflow().op.start': [{}],
  'workflow().op.signal': [1, 'x', true],
  'workflow().op.cancel': [1],
  'collection().op.insert': [ticket(1)],
  'collection().op.upsert': [ticket(1)],
  'collection().op.increment': ['t1', 'views'],
  'collection().op.delete': ['t1'],
  'message.acknowledge': [],
  'message.giveBack': [],
  'message.extend': [1_000],
  'message.op.acknowledge': [],
  'message.text': [],
  'message.json': [],
  'held.release': [],
  'locks.election().resign': [],
  'lease.timeToLive': [],
  'lease.keys': [],
  'lease.revoke': [],
  'registration.report': ['passing'],
  'registration.close': [],
};

/** The methods that are not tried with odd arguments, by their reason. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'no call can follow it': 'close',
  'each of its arguments is an operation': 'txn().do txn().else tx.do',
  'it is internal': `uniqueClusterId metricsHistory requestNode unref leases.open locks.withdrawAll auth.enforcedPermissions
    collections.shapeOf collections.shapesOf collections.openForTool collections.readSnapshot held.lose lease.renewed lease.end registration.recover
    registration.sendHeartbeat queue().purgeWaiting
    secrets.rules secrets.write secrets.isSecret secrets.open secrets.encryptAgain secrets.forCurrentReaders secrets.protectKeys
    tx.completeWrites tx.commit tx.seal tx.commitWith tx.holds
    tx.collection().committed tx.collection().noteRead tx.collection().ignoreIncrements tx.collection().textOf tx.collection().replaceChecked
    tx.collection().normalize
    message.acknowledgementWith message.fail message.giveBackUnseen message.giveBackAndPause message.renew`,
};

export const EXCEPTED_METHODS: readonly string[] = Object.values(EXCEPTIONS).flatMap((names) =>
  names.split(/\s+/),
);

export const INTERNAL_METHODS: readonly string[] = EXCEPTIONS['it is internal']!.split(/\s+/);

export const CHECKED_METHODS: readonly string[] = [
  ...Object.keys(CLIENT_ENTRY_POINTS).filter((name) => typeof CLIENT_ENTRY_POINTS[name] === 'function'),
  ...Object.keys(ARGUMENTS),
].filter((name) => !EXCEPTED_METHODS.includes(name));

/** Returns the names of the methods that the objects really have. */
export async function findMethods(client: Client): Promise<readonly string[]> {
  const names: string[] = [];
  for (const [path, open] of Object.entries(OWNERS)) {
    const owner = (await open(client)) as object;
    const holder: object = owner.constructor === Object ? owner : Object.getPrototypeOf(owner);
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(holder)))
      if (typeof value === 'function' && name !== 'constructor')
        names.push(path === '' ? name : `${path}.${name}`);
  }
  return names;
}

/** Returns a method, bound to a new or shared object of the client, and valid arguments for it. */
export async function openMethod(
  client: Client,
  method: string,
): Promise<{ readonly call: (...given: unknown[]) => unknown; readonly valid: readonly unknown[] }> {
  const path = method.split('.');
  const name = path.pop()!;
  const owner = (await OWNERS[path.join('.')]!(client)) as Methods;
  return {
    call: owner[name]!.bind(owner),
    valid: ARGUMENTS[method] ?? exampleArguments(client, method, owner, name),
  };
}

/** Returns the arguments with which an entry point calls its method, without running the method. */
function exampleArguments(client: Client, method: string, owner: Methods, name: string): readonly unknown[] {
  const prototype = Object.getPrototypeOf(owner) as Methods;
  const original = prototype[name]!;
  let valid: readonly unknown[] = [];
  prototype[name] = (...given) => {
    valid = given;
    return { next: () => undefined };
  };
  try {
    (CLIENT_ENTRY_POINTS[method] as (client: Client) => unknown)(client);
  } finally {
    prototype[name] = original;
  }
  return valid;
}
