import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  RegisterRequest,
  RegistryQueryResult,
  RegistryQueryRequest,
  ServiceInstance,
} from '../../../../../src/core/machine/features/registry/registry-types.ts';
import { registry } from '../../../../../src/core/machine/features/registry/registry.ts';
import { expireRecordsMax } from '../../../../../src/core/machine/framework/limits.ts';
import { FIRST_VERSION, PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { PROTOCOL_6 } from '../../../../support/protocols.ts';
import { all, Store } from '../../store.ts';

function request(service: string, id: string, more: Partial<RegisterRequest> = {}): RegisterRequest {
  return {
    kind: 'register',
    service,
    id,
    address: '10.0.0.1',
    port: 8080,
    ttlMs: 1000,
    deregisterAfterMs: 2000,
    ...more,
  };
}

function lookup(
  store: Store,
  query: Omit<Extract<RegistryQueryRequest, { kind: 'lookup' }>, 'kind'>,
): readonly ServiceInstance[] {
  const result = store.ask<RegistryQueryResult>('registry', { kind: 'lookup', ...query });
  return result.kind === 'lookup' ? result.instances : [];
}

function eventsSince(store: Store, fromRevision: number): string[] {
  return eventsFrom(store.tree, fromRevision, Infinity).map(({ kind, key }) => `${kind} ${key}`);
}

test('an instance becomes critical without heartbeats, recovers with one, and is removed later', () => {
  const store = new Store([registry]);
  const clock = (ms: number): void => {
    store.timeMs += ms;
    store.applyRaw('clock', null, undefined);
  };
  const status = (): string | undefined => lookup(store, { service: 'web' })[0]?.status;
  const heartbeat = { kind: 'heartbeat', service: 'web', id: 'a' };
  expect(store.run('registry', request('web', 'a'))).toEqual({ kind: 'registered', replaced: false });
  expect(store.root.nextDeadlineMs(store.tree)).toBe(store.timeMs + 1000);
  clock(999);
  expect(status()).toBe('passing');
  expect(store.run('registry', heartbeat)).toEqual({ kind: 'alive', recovered: false });
  expect(store.revision).toBe(1);
  clock(999);
  expect(status()).toBe('passing');
  clock(1);
  expect(status()).toBe('critical');
  clock(1500);
  expect(store.run('registry', heartbeat)).toEqual({ kind: 'alive', recovered: true });
  expect(status()).toBe('passing');
  clock(1000);
  expect(status()).toBe('critical');
  clock(1999);
  expect(status()).toBe('critical');
  clock(1);
  expect(status()).toBeUndefined();
  expect(store.run('registry', heartbeat)).toEqual({ kind: 'unknown-instance' });
  expect(eventsSince(store, 1)).toEqual([
    'register web/a',
    'critical web/a',
    'passing web/a',
    'critical web/a',
    'deregister web/a',
  ]);
  expect(all(store.tree).filter(([key]) => key.startsWith('registry/'))).toEqual([['registry/n', 0]]);
});

test('the registry behaves like a simple list with deadlines', async () => {
  const names = fc.record({ service: fc.constantFrom('a', 'a-b', 'a0'), id: fc.constantFrom('1', '2') });
  const steps = fc.array(
    fc.oneof(
      fc.record({
        kind: fc.constant('register' as const),
        name: names,
        ttlMs: fc.integer({ min: 1000, max: 3000 }),
      }),
      fc.record({ kind: fc.constant('deregister' as const), name: names }),
      fc.record({ kind: fc.constant('heartbeat' as const), name: names }),
      fc.record({ kind: fc.constant('pass' as const), ms: fc.nat(1500) }),
      fc.record({ kind: fc.constant('restart' as const) }),
    ),
    { maxLength: 60 },
  );
  interface Known {
    readonly ttlMs: number;
    status: string;
    deadlineMs: number;
  }
  await fc.assert(
    fc.property(steps, (list) => {
      const store = new Store([registry]);
      const model = new Map<string, Known>();
      for (const step of list) {
        if (step.kind === 'restart') store.restart();
        if (step.kind === 'pass') {
          store.timeMs += step.ms;
          store.applyRaw('clock', null, undefined);
          for (const [key, known] of model) {
            if (known.deadlineMs > store.timeMs) continue;
            if (known.status === 'critical') model.delete(key);
            known.status = 'critical';
            known.deadlineMs = store.timeMs + 2000;
          }
        }
        if (step.kind === 'register' || step.kind === 'deregister' || step.kind === 'heartbeat') {
          const { service, id } = step.name;
          const key = `${service}/${id}`;
          const known = model.get(key);
          if (step.kind === 'register') {
            const { ttlMs } = step;
            expect(store.run('registry', request(service, id, { ttlMs }))).toEqual({
              kind: 'registered',
              replaced: known !== undefined,
            });
            model.set(key, { ttlMs, status: 'passing', deadlineMs: store.timeMs + ttlMs });
          } else {
            const revision = store.revision;
            const result = store.run('registry', { kind: step.kind, service, id });
            if (known === undefined) expect(result).toEqual({ kind: 'unknown-instance' });
            else if (step.kind === 'deregister') model.delete(key);
            else {
              const recovered = known.status === 'critical';
              expect(result).toEqual({ kind: 'alive', recovered });
              expect(store.revision).toBe(revision + (recovered ? 1 : 0));
              known.status = 'passing';
              known.deadlineMs = store.timeMs + known.ttlMs;
            }
          }
        }
      }
      for (const service of ['a', 'a-b', 'a0']) {
        const found = lookup(store, { service }).map(
          ({ id, status }) => [`${service}/${id}`, status] as const,
        );
        const wanted = [...model]
          .filter(([key]) => key.startsWith(`${service}/`))
          .map(([key, { status }]) => [key, status] as const);
        expect(new Map(found)).toEqual(new Map(wanted));
      }
      expect(store.tree.get('registry/n') ?? 0).toBe(model.size);
      expect(all(store.tree).filter(([key]) => key.startsWith('registry/d/')).length).toBe(model.size);
    }),
  );
});

/** Returns a store for a cluster in which all nodes support numbered registrations. */
function numberingStore(): Store {
  const store = new Store([registry]);
  store.applyRaw('clock', { raiseTo: PROTOCOL_6 }, undefined);
  return store;
}

interface Registered {
  readonly registration: number;
}

test('heartbeats and deregistrations apply only to their own registration', () => {
  const store = numberingStore();
  const old = store.run<Registered>('registry', request('web', 'a'));
  expect(old).toEqual({ kind: 'registered', replaced: false, registration: store.index });
  const last = store.run<Registered>('registry', request('web', 'a', { address: '10.0.0.2' }));
  const send = (kind: string, registration?: number): unknown =>
    store.run('registry', { kind, service: 'web', id: 'a', ...(registration && { registration }) });
  store.timeMs += 999;
  expect(send('heartbeat', old.registration)).toEqual({ kind: 'replaced' });
  expect(send('deregister', old.registration)).toEqual({ kind: 'replaced' });
  expect(send('heartbeat', last.registration + 1000)).toEqual({ kind: 'unknown-instance' });
  expect(store.root.nextDeadlineMs(store.tree)).toBe(store.timeMs + 1);
  expect(send('heartbeat', last.registration)).toEqual({ kind: 'alive', recovered: false });
  store.timeMs += 1000;
  expect(send('heartbeat', old.registration)).toEqual({ kind: 'replaced' });
  expect(lookup(store, { service: 'web' })).toMatchObject([{ address: '10.0.0.2', status: 'critical' }]);
  // Clients of the previous release send no registration number.
  expect(send('heartbeat')).toEqual({ kind: 'alive', recovered: true });
  expect(send('heartbeat', old.registration)).toEqual({ kind: 'replaced' });
  expect(send('deregister', last.registration)).toEqual({ kind: 'deregistered' });
});

test('re-registering an instance without changes counts as a heartbeat', () => {
  const store = numberingStore();
  const same = { tags: ['v1', 'eu'], meta: { zone: '1', rack: '2' } };
  store.run('registry', request('web', 'a', same));
  store.timeMs += 500;
  const again = request('web', 'a', { ...same, meta: { rack: '2', zone: '1' } });
  expect(store.run('registry', again)).toEqual({
    kind: 'registered',
    replaced: true,
    registration: store.index,
  });
  expect(store.root.nextDeadlineMs(store.tree)).toBe(store.timeMs + 1000);
  expect(eventsSince(store, 1)).toEqual(['register web/a']);
  store.timeMs += 1000;
  store.run('registry', again);
  const events = ['register web/a', 'critical web/a', 'passing web/a'];
  expect(eventsSince(store, 1)).toEqual(events);
  const changes: readonly Partial<RegisterRequest>[] = [
    { ...same, address: '10.0.0.2' },
    { ...same, port: 1 },
    { ...same, tags: ['eu', 'v1'] },
    { ...same, meta: { zone: '1' } },
    { ...same, meta: { zone: '1', rack: '3' } },
    { ...same, ttlMs: 2000 },
    { ...same, deregisterAfterMs: 3000 },
  ];
  for (const change of changes) store.run('registry', request('web', 'a', change));
  expect(eventsSince(store, 1)).toEqual([...events, ...changes.map(() => 'register web/a')]);
});

test('an instance drains until it reports another status or registers again', () => {
  const store = new Store([registry]);
  store.applyRaw('clock', { raiseTo: PROTOCOL_VERSION }, undefined);
  const beat = (status?: string): unknown =>
    store.run('registry', { kind: 'heartbeat', service: 'web', id: 'a', ...(status && { status }) });
  const status = (): string | undefined => lookup(store, { service: 'web' })[0]?.status;
  const pass = (ms: number): void => {
    store.timeMs += ms;
    store.applyRaw('clock', null, undefined);
  };
  store.run('registry', request('web', 'a'));
  expect(beat('draining')).toEqual({ kind: 'alive', recovered: false });
  expect(beat()).toEqual({ kind: 'alive', recovered: false });
  expect(status()).toBe('draining');
  expect(lookup(store, { service: 'web', passingOnly: true })).toEqual([]);
  expect(store.ask('registry', { kind: 'services' })).toMatchObject({
    services: [{ service: 'web', passing: 0, draining: 1, critical: 0 }],
  });
  // The instance loses its connection for a while.
  pass(1000);
  expect(status()).toBe('critical');
  expect(beat()).toEqual({ kind: 'alive', recovered: true });
  expect(status()).toBe('draining');
  expect(beat('passing')).toEqual({ kind: 'alive', recovered: false });
  expect(status()).toBe('passing');
  beat('draining');
  store.run('registry', request('web', 'a'));
  expect(beat()).toEqual({ kind: 'alive', recovered: false });
  expect(status()).toBe('passing');
  expect(eventsSince(store, 2)).toEqual([
    'register web/a',
    'draining web/a',
    'critical web/a',
    'draining web/a',
    'passing web/a',
    'draining web/a',
    'passing web/a',
  ]);
});

test('an instance that reports itself critical stays registered while it sends heartbeats', () => {
  const store = new Store([registry]);
  store.applyRaw('clock', { raiseTo: PROTOCOL_VERSION }, undefined);
  store.run('registry', request('web', 'a', { ttlMs: 5000, deregisterAfterMs: 1000 }));
  const beat = { kind: 'heartbeat', service: 'web', id: 'a', status: 'critical' };
  for (let beats = 0; beats < 3; beats++) {
    expect(store.run('registry', beat)).toEqual({ kind: 'alive', recovered: false });
    store.timeMs += 4999;
    store.applyRaw('clock', null, undefined);
    expect(lookup(store, { service: 'web' })).toMatchObject([{ status: 'critical' }]);
  }
  store.timeMs += 1;
  store.applyRaw('clock', null, undefined);
  expect(lookup(store, { service: 'web' })).toEqual([]);
});

test("log entries of an older cluster version are replayed under that version's rules", () => {
  const store = new Store([registry]);
  const registered = { kind: 'registered', replaced: true };
  store.run('registry', request('web', 'a'));
  expect(store.run('registry', request('web', 'a'))).toEqual(registered);
  expect(eventsSince(store, 1)).toEqual(['register web/a', 'register web/a']);
  store.applyRaw('clock', { raiseTo: PROTOCOL_6 }, undefined);
  expect(store.run('registry', { kind: 'heartbeat', service: 'web', id: 'a' })).toMatchObject({
    kind: 'alive',
  });
  expect(store.run('registry', request('web', 'a'))).toMatchObject({
    ...registered,
    registration: store.index,
  });
});

test('a lookup filters by tags, metadata and health, and returns pages', () => {
  const store = new Store([registry]);
  store.run('registry', request('web', 'a', { tags: ['v1', 'eu', 'v1'], meta: { zone: '1' } }));
  store.run('registry', request('web', 'b', { tags: ['v2', 'eu'], meta: { zone: '2' } }));
  store.timeMs += 500;
  store.run('registry', request('web', 'c', { tags: ['v2'], meta: { zone: '2', constructor: 'x' } }));
  store.run('registry', request('webx', 'd'));
  store.timeMs += 500;
  store.run('registry', { kind: 'heartbeat', service: 'web', id: 'c' });
  const ids = (query: Omit<Extract<RegistryQueryRequest, { kind: 'lookup' }>, 'kind' | 'service'>): string =>
    lookup(store, { service: 'web', ...query })
      .map(({ id }) => id)
      .join('');
  expect(ids({})).toBe('abc');
  expect(lookup(store, { service: 'web' })[0]?.tags).toEqual(['v1', 'eu']);
  expect(ids({ tags: ['v2'] })).toBe('bc');
  expect(ids({ tags: ['v2', 'eu'] })).toBe('b');
  expect(ids({ meta: { zone: '2' } })).toBe('bc');
  expect(ids({ meta: { toString: 'x' } })).toBe('');
  expect(ids({ passingOnly: true })).toBe('c');
  expect(ids({ after: 'a', limit: 1 })).toBe('b');
  expect(store.ask('registry', { kind: 'lookup', service: 'web', limit: 3 })).toMatchObject({ more: false });
  expect(store.ask('registry', { kind: 'lookup', service: 'web', limit: 2 })).toMatchObject({ more: true });
  expect(store.ask('registry', { kind: 'services' })).toEqual({
    kind: 'services',
    services: [
      { service: 'web', passing: 1, draining: 0, critical: 2, tags: ['eu', 'v1', 'v2'] },
      { service: 'webx', passing: 1, draining: 0, critical: 0, tags: [] },
    ],
    more: false,
  });
  expect(store.ask('registry', { kind: 'services', limit: 1 })).toMatchObject({
    services: [{ service: 'web' }],
    more: true,
  });
  expect(store.ask('registry', { kind: 'services', after: 'web' })).toMatchObject({
    services: [{ service: 'webx' }],
    more: false,
  });
});

test.each([FIRST_VERSION, PROTOCOL_VERSION])(
  'version %i removes many expired instances in steps',
  (clusterVersion) => {
    const store = new Store([registry]);
    if (clusterVersion > FIRST_VERSION) store.applyRaw('clock', { raiseTo: clusterVersion }, undefined);
    const recordsMax = expireRecordsMax({ clusterVersion });
    const count = recordsMax + 10;
    for (let at = 0; at < count; at++) store.run('registry', request('web', `i${at}`));
    store.timeMs += 1000;
    const { timeMs } = store;
    const revision = store.revision;
    store.applyRaw('clock', null, undefined);
    expect(eventsSince(store, revision + 1).length).toBe(recordsMax);
    expect(store.root.nextDeadlineMs(store.tree)).toBeLessThanOrEqual(store.timeMs);
    store.applyRaw('clock', null, undefined);
    const isByCommand = clusterVersion < PROTOCOL_6;
    expect(eventsSince(store, revision + 1).length).toBe(isByCommand ? count : recordsMax);
    store.timeMs += 1;
    store.applyRaw('clock', null, undefined);
    expect(eventsSince(store, revision + 1).length).toBe(count);
    expect(store.root.nextDeadlineMs(store.tree)).toBe(timeMs + 2000);
  },
);

test('a malformed registration is rejected with the field name', () => {
  const good = request('web', 'a');
  const refuse = (more: object): string => {
    const parsed = registry.parseCommand({ ...good, ...more });
    return parsed.kind === 'parsed' ? 'parsed' : parsed.message;
  };
  expect([
    refuse({}),
    refuse({ service: 'a/b' }),
    refuse({ id: '' }),
    refuse({ id: 'x'.repeat(129) }),
    refuse({ address: 'a b' }),
    refuse({ port: 0 }),
    refuse({ port: '80' }),
    refuse({ tags: 'v1' }),
    refuse({ tags: [''] }),
    refuse({ tags: ['\ud800'] }),
    refuse({ tags: Array.from({ length: 65 }, String) }),
    refuse({ meta: [] }),
    refuse({ meta: { zone: 1 } }),
    refuse({ meta: JSON.parse('{"__proto__": "x"}') as unknown }),
    refuse({ ttlMs: 999 }),
    refuse({ deregisterAfterMs: -1 }),
    refuse({ status: 'passing' }),
  ]).toMatchInlineSnapshot(`
    [
      "parsed",
      "register.service must be letters of ASCII, digits, spaces and signs but no slashes, with no space first",
      "register.id must hold 1 to 128 characters, not 0",
      "register.id must hold 1 to 128 characters, not 129",
      "register.address must be a host name or an IP address",
      "parsed",
      "register.port must be a whole number from 0 to 65535",
      "register.tags must be a list",
      "register.tags[0] must hold 1 to 1024 characters, not 0",
      "register.tags[0] holds half a character",
      "register.tags holds 65 items of at most 64",
      "register.meta must be an object",
      "register.meta.zone must be a string",
      "a name in register.meta must be letters, digits, dots, dashes and underscores, with a letter or digit first",
      "register.ttlMs must be a whole number from 1000 to 86400000",
      "register.deregisterAfterMs must be a whole number from 1000 to 604800000",
      "register has no field "status"",
    ]
  `);
});

test('an instance with a failed check is critical from the moment it registers', () => {
  const store = new Store([registry]);
  const check = { id: 'http', name: 'HTTP', status: 'critical', output: '' } as const;
  const failing = request('web', 'a', { checks: [check] });
  store.run('registry', failing);
  expect(lookup(store, { service: 'web' })).toMatchObject([{ status: 'critical' }]);
  store.run('registry', { ...failing, checks: [{ ...check, status: 'passing' }] });
  expect(lookup(store, { service: 'web' })).toMatchObject([{ status: 'passing' }]);
});

test('an instance stores its check results, and only a changed result creates a revision', () => {
  const store = new Store([registry]).upgrade();
  const check = { id: 'http', name: 'GET /', status: 'critical', output: '500' };
  const host = { host: 'one', hostId: 'web:1', weights: { passing: 10, warning: 1 } };
  const name = { service: 'web', id: 'one.1' };
  store.run('registry', { kind: 'register', ...name, ...host, address: '10.0.0.1', port: 0 });
  const beat = { kind: 'heartbeat', ...name, status: 'critical', checks: [check] };
  store.run('registry', beat);
  const { revision } = store;
  store.run('registry', beat);
  expect(store.revision).toBe(revision);
  store.run('registry', {
    kind: 'heartbeat',
    ...name,
    status: 'critical',
    checks: [{ ...check, output: '503' }],
  });
  expect(store.revision).toBe(revision + 1);
  const { instances } = store.ask<{ instances: unknown[] }>('registry', { kind: 'lookup', service: 'web' });
  expect(instances).toMatchObject([{ ...host, port: 0, status: 'critical', checks: [{ output: '503' }] }]);
});
