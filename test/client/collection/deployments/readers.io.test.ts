/** Two deployments with generated schemas share a collection. Their reads, a command, SQL and the HTTP API equal one model. */

import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../../../src/apps/api/definitions.ts';
import { defineCollection } from '../../../../src/client/collection/define-collection.ts';
import type { StoreError } from '../../../../src/lib/base/errors.ts';
import { sql } from '../../../../src/sql/sql.ts';
import { startApi } from '../../../apps/api/api-fixture.ts';
import { run } from '../../../cli/run-cli.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { cases } from '../../../support/cases.ts';
import type { Untyped } from '../../../support/untyped.ts';

interface Deployment {
  readonly library: keyof typeof SCHEMAS;
  /** Unknown to the deployment, optional, or its default. */
  readonly status: 'absent' | 'optional' | 'active' | 'trial';
  /** Whether it has a generated default. */
  readonly hasToken: boolean;
  /** What its index on the tenant and the optional `dueAt` declares. */
  readonly missing: undefined | 'omit' | 'last';
}

interface Event {
  readonly id: number;
  readonly tenant: string;
  readonly capacity: number;
  readonly sold: number;
  readonly dueAt?: number;
  readonly status?: string | undefined;
  readonly token?: unknown;
}

const of = fc.constantFrom;
const deployment = fc.record<Deployment>({
  library: of('zod', 'valibot', 'arktype'),
  status: of('absent', 'optional', 'active', 'active', 'trial'),
  hasToken: of(false, false, true),
  missing: of(undefined, 'omit', 'last'),
});
const step = fc.record({
  kind: of('insert', 'insert', 'insert', 'sell', 'sell', 'ready', 'erase', 'patch', 'delete-where'),
  by: of(0, 1),
  event: fc.record(
    {
      id: fc.nat(3),
      tenant: of('a', 'b'),
      capacity: of(0, 1),
      dueAt: of(1, 2),
      status: of('active', 'closed'),
    },
    { requiredKeys: ['id', 'tenant', 'capacity'], noNullPrototype: true },
  ),
});

const fits = ({ sold, capacity }: Untyped): boolean => sold <= capacity;
const defaultOf = ({ status }: Deployment): string | undefined =>
  status === 'absent' || status === 'optional' ? undefined : status;
const knows = (by: Deployment): boolean => by.status !== 'absent';

const SCHEMAS = {
  zod(by: Deployment): unknown {
    const status = by.status === 'optional' ? z.string().optional() : z.string().default(by.status);
    const numbers = { id: z.number(), capacity: z.number(), sold: z.number(), dueAt: z.number().optional() };
    const token = by.hasToken && { token: z.string().default(() => randomUUID()) };
    return z.object({ ...numbers, tenant: z.string(), ...(knows(by) && { status }), ...token }).refine(fits);
  },
  valibot(by: Deployment): unknown {
    const status = v.optional(v.string(), defaultOf(by));
    const numbers = { id: v.number(), capacity: v.number(), sold: v.number(), dueAt: v.optional(v.number()) };
    const token = by.hasToken && { token: v.optional(v.string(), () => randomUUID()) };
    const fields = { ...numbers, tenant: v.string(), ...(knows(by) && { status }), ...token };
    return v.pipe(v.object(fields as Untyped), v.check(fits));
  },
  arktype(by: Deployment): unknown {
    const status = by.status === 'optional' ? 'string?' : `string = "${by.status}"`;
    const numbers = { id: 'number', capacity: 'number', sold: 'number', dueAt: 'number?' };
    const token = by.hasToken && { token: ['string', '=', () => randomUUID()] };
    return type.raw({ ...numbers, tenant: 'string', ...(knows(by) && { status }), ...token }).narrow(fits);
  },
};

const indexOf = ({ missing }: Deployment): string => (missing === 'last' ? 'byDueOrNot' : 'byDue');

function definitionOf(name: string, by: Deployment): Untyped {
  const indexes = { [indexOf(by)]: { on: ['tenant', 'dueAt'], ...(by.missing && { missing: by.missing }) } };
  return defineCollection(name, { schema: SCHEMAS[by.library](by), key: 'id', indexes } as Untyped);
}

/** The stored documents, and the deployments that have published their shapes, the newest first. */
class Model {
  readonly stored = new Map<number, Event>();
  published: readonly Deployment[] = [];

  /** Returns a document as a tool reads it: the first deployment that knows the field decides. */
  asTool(event: Event, deciding = this.published): Event {
    const by = deciding.find(knows);
    return { ...event, status: event.status ?? (by && defaultOf(by)) };
  }

  /** Returns a document as a deployment writes it back, with its defaults. */
  completed(by: Deployment, event: Event): Event {
    return { ...(by.hasToken && { token: expect.any(String) }), ...this.asTool(event, [by]) };
  }

  /** Applies a step, and returns false if it is refused. */
  apply(by: Deployment, kind: string, given: Event): boolean {
    const { stored } = this;
    const old = stored.get(given.id);
    const all = [...stored.values()];
    const remove = (selects: (event: Event) => boolean): void => {
      for (const { id } of all.filter(selects)) stored.delete(id);
    };
    if (kind === 'insert') {
      if (old !== undefined) return false;
      stored.set(given.id, this.completed(by, given));
    } else if (kind === 'sell' && old !== undefined) {
      if (old.sold === old.capacity) return false;
      stored.set(old.id, this.completed(by, { ...old, sold: old.sold + 1 }));
    } else if (kind === 'patch') {
      for (const event of all) stored.set(event.id, { ...event, capacity: 2 });
    } else if (kind === 'ready') {
      if (by.hasToken && all.some(({ token }) => token === undefined)) return false;
      this.published = [by, ...this.published.filter((other) => other !== by)];
    } else if (kind === 'erase') {
      if (by.missing === undefined) return false;
      remove(
        ({ tenant, dueAt }) => tenant === given.tenant && (by.missing === 'last' || dueAt !== undefined),
      );
    } else if (kind === 'delete-where') {
      const selects = (event: Event, first: readonly Deployment[] = []): boolean =>
        this.asTool(event, [...first, ...this.published]).status !== 'active';
      if (all.some((event) => this.published.some((own) => selects(event, [own]) !== selects(event))))
        return false;
      remove((event) => selects(event));
    }
    return true;
  }
}

function isAccepted(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    (error: StoreError) =>
      ['BAD_REQUEST', 'DUPLICATE'].includes(error.code) ? false : Promise.reject(error),
  );
}

test('every reader sees the document that the model says, and a write keeps the rules or changes nothing', async () => {
  const { cluster, client } = await setUpNode();
  const command = (line: string) => run(['collection', ...line.split(' ')], { endpoints: cluster.endpoints });
  const steps = fc.array(step, { minLength: 8, maxLength: 14 });
  let runs = 0;
  const property = fc.property(fc.tuple(deployment, deployment), steps, async (deployments, program) => {
    const name = `events${runs++}`;
    const collections = deployments.map((by) => client.collection(definitionOf(name, by)) as Untyped);
    const model = new Model();
    const first = { kind: 'ready', by: 0, event: { id: 0, tenant: 'a', capacity: 0 } } as const;
    for (const { kind, by: at, event } of [first, ...program]) {
      const [by, events] = [deployments[at], collections[at]];
      const { status, ...known } = { sold: 0, ...event } as Event;
      const given = { ...known, ...(knows(by) && status !== undefined && { status }) };
      const succeeds = async (line: string) => (await command(`${line} --yes --force`)).status === 0;
      const calls = {
        insert: () => isAccepted(events.insert(given)),
        sell: () => isAccepted(events.increment(given.id, 'sold')),
        ready: () => isAccepted(events.ready()),
        erase: () => isAccepted(events.deleteMany(indexOf(by), { equal: [given.tenant] })),
        patch: () => succeeds(`update-many ${name} id --set {"capacity":2}`),
        'delete-where': () => succeeds(`delete-many ${name} id --where status!=active`),
      };
      expect([kind, await calls[kind]()]).toEqual([kind, model.apply(by, kind, given)]);
    }
    const stored = [...model.stored.values()].toSorted((one, other) => one.id - other.id);
    const linesOf = async (line: string): Promise<unknown[]> =>
      (await command(line)).stdout.split('\n').flatMap((text) => (text === '' ? [] : JSON.parse(text)));
    expect(await linesOf(`export ${name}`)).toEqual(stored);
    const shown = stored.map((event) => model.asTool(event));
    expect(await linesOf(`query ${name} --json`)).toMatchObject([{ documents: { length: shown.length } }]);
    for (const event of shown) expect(await linesOf(`get ${name} ${event.id} --json`)).toEqual([event]);
    const { rows } = await sql<Event>(client, `FROM ${name}`);
    expect(rows.map(({ status }) => status ?? undefined)).toEqual(shown.map(({ status }) => status));
    const sparse = `query ${name} ${indexOf(deployments[0])} --equal a --count`;
    const isSparse = deployments[0].missing !== 'last';
    expect((await command(sparse)).status).toBe(isSparse ? 2 : 0);
    const indexed = stored.filter(
      ({ tenant, dueAt }) => tenant === 'a' && (!isSparse || dueAt !== undefined),
    );
    expect(await linesOf(`${sparse} --missing omit`)).toEqual([indexed.length]);

    const [by] = deployments;
    await using api = await startApi(cluster.address(1), {
      definitions: new Definitions([definitionOf(name, by)]),
    });
    for (const event of stored) {
      const { body } = await api.request(`GET /v1/collections/${name}/documents/${event.id}`);
      const read = collections[0].get(event.id);
      if (by.hasToken && event.token === undefined) {
        await expect(read).rejects.toMatchObject({ key: event.id });
        expect(body.detail).toContain('generated default at token');
      } else expect([await read, body]).toEqual([model.asTool(event, [by]), await read]);
    }
    const { body } = await api.request(`POST /v1/collections/${name}/count`, {
      index: indexOf(by),
      equal: ['a'],
    });
    if (by.missing === undefined) expect(body.advice).toContain("missing: 'omit'");
    else expect(body.count).toBe(indexed.length);
  });
  await fc.assert(property, { numRuns: cases(30) });
});
