import type { AuthRefusal, AuthResult } from '../../../core/machine/store/auth/auth-types.ts';
import { EtcdError } from '../calls/etcd-error.ts';

const TEXTS: Readonly<Partial<Record<AuthRefusal, string>>> = {
  'unknown-user': 'user name not found',
  'user-exists': 'user name already exists',
  'unknown-role': 'role name not found',
  'role-exists': 'role name already exists',
};

/** Throws the matching etcd error if the cluster has rejected a change to users or roles. */
export function throwIfRefused(result: AuthResult): void {
  if (result.kind !== 'refused') return;
  throw new EtcdError('failed-precondition', TEXTS[result.reason] ?? result.message);
}

/** @throws EtcdError if the user name is empty */
export function checkUserName(name: string): void {
  if (name === '') throw new EtcdError('invalid-argument', 'user name is empty');
}
