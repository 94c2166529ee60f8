import { prefixEnd, type ReadRecords, type Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import type { At } from '../../framework/machine.ts';
import { INTERNAL_KEY_PREFIX } from '../keys/kv-limits.ts';
import { KV } from '../keys/kv-types.ts';
import {
  SECRET_PREFIXES_MAX,
  SECRET_REQUESTS,
  type SecretCommand,
  type SecretList,
  type SecretQuery,
  type SecretResult,
  type StoredSecretRule,
} from './secret-requests.ts';

/** Number of rules in one result. A rule with the most post-quantum keys has 200 kB. */
const PAGE_RULES_MAX = 20;

/** The state machine `kvorum-secrets`: one record for each protected prefix, under that prefix. `SecretGuard` enforces them. */
export const secrets: MachineOf<typeof SECRET_REQUESTS> = defineBuiltInMachine(SECRET_REQUESTS, {
  apply: (records, command, at) => withoutEvents(applySecret(records, command, at)),
  query: listRules,
  mayGrow: ({ kind }) => kind === 'protect',
});

/** Returns the rules with prefixes from `from` on, sorted by prefix. */
export function readRules(
  records: ReadRecords,
  from = '',
  limit: number = Infinity,
): readonly StoredSecretRule[] {
  return Array.from(records.range<StoredSecretRule>(from, undefined, { limit }), ([, rule]) => rule);
}

function applySecret(records: Records, command: SecretCommand, at: At): SecretResult {
  const { prefix } = command;
  const former = records.get<StoredSecretRule>(prefix);
  if (command.kind === 'unprotect') {
    const [first] = AppliedAt.space(at, KV).range(prefix, prefixEnd(prefix), { limit: 1 });
    if (former !== undefined && first !== undefined) return { kind: 'refused', reason: 'not-empty' };
    records.delete(prefix);
    return { kind: 'done', existed: former !== undefined };
  }
  if (former === undefined) {
    const taken = Array.from(records.range('', undefined), ([each]) => each);
    const other = [INTERNAL_KEY_PREFIX, ...taken].find(
      (each) => each.startsWith(prefix) || prefix.startsWith(each),
    );
    if (other !== undefined) return { kind: 'refused', reason: 'overlaps', other };
    if (taken.length >= SECRET_PREFIXES_MAX) return { kind: 'refused', reason: 'too-many-prefixes' };
  }
  const { recipients, id } = command;
  if (former?.id !== id) records.put(prefix, { prefix, recipients, id, revision: at.revision });
  return { kind: 'done', existed: former !== undefined };
}

function listRules(records: ReadRecords, { after, key }: SecretQuery): SecretList {
  if (key !== undefined) {
    const [last] = records.range<StoredSecretRule>('', `${key}\0`, { limit: 1, reverse: true });
    return {
      kind: 'list',
      rules: last !== undefined && key.startsWith(last[0]) ? [last[1]] : [],
      more: false,
    };
  }
  const rules = readRules(records, after === undefined ? '' : `${after}\0`, PAGE_RULES_MAX + 1);
  return { kind: 'list', rules: rules.slice(0, PAGE_RULES_MAX), more: rules.length > PAGE_RULES_MAX };
}
