/** Builds the definition that a `Deployment` describes, with its schema library. */

import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { DefinedCollection } from '../../../../src/client/collection/define-collection.ts';
import type { Untyped } from '../../../support/untyped.ts';
import { defineThings } from '../fixture.ts';
import { CENTS, type Deployment, declares, loginOf, NAMES, sorted } from './model.ts';

export function definitionOf(by: Deployment): DefinedCollection<UntypedCollection> {
  const derivation = by.login === 'derived' && { derive: loginOf, derived: ['login'] };
  return defineThings(SCHEMAS[by.library](by), { ...derivation, ignoreUndefined: by.ignoreUndefined });
}

const withLogin = (order: Untyped): Untyped => ({ ...order, ...loginOf(order) });
const centsOf = ({ cents }: Deployment): ((cents: number) => number) =>
  CENTS[cents === 'absent' ? 'plain' : cents];

/** Omits the fields that a deployment does not declare. */
function declared(by: Deployment, fields: object): Untyped {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => declares(by, name.replace('?', ''))));
}

// By default, arktype stores undeclared fields. The programs of test/client/programs cover that.
const object = (fields: object) => type.raw({ '+': 'delete', ...fields });

const SCHEMAS: Readonly<Record<Deployment['library'], (by: Deployment) => unknown>> = {
  zod(by) {
    const gift = by.gift === 'default' ? z.boolean().default(false) : z.boolean().optional();
    const lines = z.array(z.object(declared(by, { sku: z.string(), count: z.number(), gift })));
    const order = z.object(
      declared(by, {
        id: z.number(),
        name: by.name === 'plain' ? z.string() : z.string().trim(),
        plan: by.plan === 'default' ? z.string().default('free') : z.string().optional(),
        cents: (by.cents === 'plain' ? z.number() : z.number().transform(centsOf(by))).optional(),
        stock: z.int().min(0).lt(6).optional(),
        pay: z
          .discriminatedUnion('by', [
            z.object({ by: z.literal('card'), last4: z.string() }),
            z.object({ by: z.literal('cash') }),
          ])
          .optional(),
        lines: (by.lines === 'sorted' ? lines.transform(sorted as Untyped) : lines).optional(),
      }),
    );
    return by.login === 'computed' ? order.transform(withLogin) : order;
  },
  valibot(by) {
    const gift = v.optional(v.boolean(), by.gift === 'default' ? false : undefined);
    const lines = v.array(v.object(declared(by, { sku: v.string(), count: v.number(), gift })));
    const order = v.object(
      declared(by, {
        id: v.number(),
        name: by.name === 'plain' ? v.string() : v.pipe(v.string(), v.trim()),
        plan: v.optional(v.string(), by.plan === 'default' ? 'free' : undefined),
        cents: v.optional(by.cents === 'plain' ? v.number() : v.pipe(v.number(), v.transform(centsOf(by)))),
        stock: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.ltValue(6))),
        pay: v.optional(
          v.variant('by', [
            v.object({ by: v.literal('card'), last4: v.string() }),
            v.object({ by: v.literal('cash') }),
          ]),
        ),
        lines: v.optional(by.lines === 'sorted' ? v.pipe(lines, v.transform(sorted as Untyped)) : lines),
      }),
    );
    return by.login === 'computed' ? v.pipe(order, v.transform(withLogin)) : order;
  },
  arktype(by) {
    const gift = by.gift === 'default' ? { gift: 'boolean = false' } : { 'gift?': 'boolean' };
    const lines = object(declared(by, { sku: 'string', count: 'number', ...gift })).array();
    const order = object(
      declared(by, {
        id: 'number',
        name: by.name === 'plain' ? 'string' : type('string').pipe(NAMES.trimmed),
        ...(by.plan === 'default' ? { plan: 'string = "free"' } : { 'plan?': 'string' }),
        'cents?': by.cents === 'plain' ? 'number' : type('number').pipe(centsOf(by)),
        'stock?': '0 <= number.integer < 6',
        'pay?': object({ by: '"card"', last4: 'string' }).or(object({ by: '"cash"' })),
        'lines?': by.lines === 'sorted' ? lines.pipe((list: Untyped) => sorted(list)) : lines,
      }),
    );
    return by.login === 'computed' ? order.pipe(withLogin) : order;
  },
};
