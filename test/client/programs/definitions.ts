/** Builds the definition that a `Deployment` describes, with its schema library. */

import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import { field, withDefault } from '../../../src/core/machine/framework/field.ts';
import { isWithinLimit, loginOf } from './model.ts';
import type { Account, Deployment } from './program.ts';

const withLogin = (account: Account): Account => ({ ...account, ...loginOf(account) });

export function definitionOf(name: string, deployment: Deployment): DefinedCollection<UntypedCollection> {
  const schema = SCHEMAS[deployment.library](deployment);
  const options = {
    schema,
    key: 'id',
    ...(deployment.login === 'derive' && { derive: loginOf, derived: ['login'] }),
  };
  return defineCollection(name, options as never) as never;
}

/** Omits the fields that a deployment does not know. */
function known<Fields extends object>(by: Deployment, fields: Fields): Fields {
  const entries = Object.entries(fields).filter(
    ([name]) => by[name.replace('?', '') as keyof Deployment] !== 'absent',
  );
  return Object.fromEntries(entries) as Fields;
}

const SCHEMAS: Readonly<Record<Deployment['library'], (by: Deployment) => unknown>> = {
  zod(by) {
    const object = z.object(
      known(by, {
        id: z.string(),
        name: z.string(),
        role: by.role === 'default' ? z.enum(by.roles).default('member') : z.enum(by.roles).optional(),
        credits: by.credits === 'default' ? z.number().default(0) : z.number().optional(),
        limit: z.number().optional(),
        note: z.string().optional(),
        cents: z.number().optional(),
        comments: z.array(z.object({ text: z.string() })).optional(),
      }),
    );
    const refined = by.isRefined ? object.refine(isWithinLimit) : object;
    return by.login === 'schema' ? refined.transform(withLogin) : refined;
  },
  valibot(by) {
    const object: v.GenericSchema<Account> = v.object(
      known(by, {
        id: v.string(),
        name: v.string(),
        role: v.optional(v.picklist(by.roles), by.role === 'default' ? 'member' : undefined),
        credits: v.optional(v.number(), by.credits === 'default' ? 0 : undefined),
        limit: v.optional(v.number()),
        note: v.exactOptional(v.string()),
        cents: v.optional(v.number()),
        comments: v.optional(v.array(v.object({ text: v.string() }))),
      }),
    );
    const refined = by.isRefined ? v.pipe(object, v.check(isWithinLimit)) : object;
    return by.login === 'schema' ? v.pipe(refined, v.transform(withLogin)) : refined;
  },
  arktype(by) {
    const roles = by.roles.map((role) => `"${role}"`).join(' | ');
    const object = type.raw(
      known(by, {
        id: 'string',
        name: 'string',
        ...(by.role === 'default' ? { role: `${roles} = "member"` } : { 'role?': roles }),
        ...(by.credits === 'default' ? { credits: 'number = 0' } : { 'credits?': 'number' }),
        'limit?': 'number',
        'note?': 'string',
        'cents?': 'number',
        'comments?': type.raw({ text: 'string' }).array(),
      }),
    );
    const refined = by.isRefined ? object.narrow((account) => isWithinLimit(account as Account)) : object;
    return by.login === 'schema' ? refined.pipe((account) => withLogin(account as Account)) : refined;
  },
  field(by) {
    const [text, number, role] = [field.text({ max: 99 }), field.integer(), field.oneOf(...by.roles)];
    return known(by, {
      id: text,
      name: text,
      role: by.role === 'default' ? withDefault(role, 'member') : field.optional(role),
      credits: by.credits === 'default' ? withDefault(number, 0) : field.optional(number),
      limit: field.optional(number),
      note: field.optional(text),
      cents: field.optional(number),
      comments: field.optional(field.list(field.object({ text }), { max: 99 })),
    });
  },
};
