import type { Permission } from '../../../core/machine/framework/requests.ts';
import { packBatch } from '../../../core/machine/root/batch/batch-requests.ts';
import type { AuthCommand } from '../../../core/machine/store/auth/auth-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import { checkPermissionsHistory, SECRETS } from '../checkers/permissions-history.ts';
import { userOf } from '../clients/simulated-client.ts';
import { awkwardKey } from './awkward-text.ts';
import { PASSWORD_HASH } from './shop/login-traffic.ts';
import { drawReadKind, type FinishedRun, type Submit, txnCall, type Workload } from './workload.ts';

const KEYS: readonly string[] = [awkwardKey(SECRETS.from, 1), awkwardKey(SECRETS.from, 2)];
const value = new Uint8Array(1);
const secret = new Uint8Array(32);

/**
 * Users who read and write secret keys while their RBAC permissions on those keys are granted and revoked. The users
 * have full access to everything else, since other workloads use the same clients.
 */
export class PermissionsWorkload implements Workload {
  readonly name = 'rights';
  readonly #users: readonly string[];
  readonly #machines: readonly string[];
  #isSetUp = false;

  /**
   * @param clients - number of clients
   * @param machines - all state machines of the run
   */
  constructor(clients: number, machines: readonly string[]) {
    this.#users = Array.from({ length: clients }, (_, at) => userOf(at + 1));
    this.#machines = machines;
  }

  next(random: Random, submit: Submit): void {
    if (!this.#isSetUp) return this.#setUp(submit);
    const choice = random.integer(1, 12);
    if (choice <= 4) submit(administer(this.#change(random)));
    else if (choice <= 8) read(random, submit);
    else if (choice <= 10) write(random, submit);
    else writeBatch(random, submit);
  }

  check({ calls, reference }: FinishedRun): void {
    checkPermissionsHistory(calls, reference);
  }

  /** Creates all users and roles and enables RBAC, in one transaction. */
  #setUp(submit: Submit): void {
    const others = this.#machines.filter((machine) => machine !== 'kv');
    const permissions: readonly Permission[] = [
      ...['cluster', ...others].map((machine): Permission => ({ machine, may: 'own', from: '' })),
      { machine: 'kv', may: 'own', from: '', to: SECRETS.from },
      { machine: 'kv', may: 'own', from: SECRETS.to },
    ];
    const commands: readonly AuthCommand[] = [
      { kind: 'put-user', name: 'root', roles: ['admin'], password: PASSWORD_HASH, secret },
      { kind: 'put-role', name: 'others', rights: permissions },
      { kind: 'put-role', name: 'reader', rights: [secrets('read')] },
      { kind: 'put-role', name: 'writer', rights: [secrets('write')] },
      ...this.#users.map((name): AuthCommand => ({ kind: 'put-user', name, roles: ['others'] })),
      { kind: 'set-mode', mode: 'on' },
    ];
    const success = commands.map((body) => ({ kind: 'command', machine: 'kvorum-auth', body }));
    submit(txnCall(success), (response) => {
      if (response.kind === 'ok') this.#isSetUp = true;
    });
  }

  #change(random: Random): AuthCommand {
    const choice = random.integer(1, 20);
    if (choice === 1) return { kind: 'set-mode', mode: random.pick(['off', 'observe', 'on']) };
    if (choice === 2) return { kind: 'set-mode', mode: 'on' };
    const role = random.pick(['reader', 'writer']);
    if (choice > 4) return { kind: random.pick(['grant', 'revoke']), user: random.pick(this.#users), role };
    const permission = secrets(role === 'reader' ? 'read' : 'write');
    // Half of the time, the role covers only the first key.
    const permissions = random.chance(0.5) ? [permission] : [{ ...permission, to: `${KEYS[0]}\0` }];
    return { kind: 'put-role', name: role, rights: permissions };
  }
}

function secrets(may: 'read' | 'write'): Permission {
  return { machine: 'kv', may, ...SECRETS };
}

function administer(body: AuthCommand): Parameters<Submit>[0] {
  return { kind: 'command', machine: 'kvorum-auth', body };
}

function read(random: Random, submit: Submit): void {
  const range = { kind: 'range', ...SECRETS, limit: 10, reverse: false, keysOnly: false, countOnly: false };
  const body = random.chance(0.3) ? range : { kind: 'get', key: random.pick(KEYS) };
  submit({ kind: 'query', machine: 'kv', body, ...drawReadKind(random) });
}

/** Writes secret keys and a public key in one batch, of which only a part may be allowed. */
function writeBatch(random: Random, submit: Submit): void {
  const keys = Array.from({ length: random.integer(2, 4) }, () => random.pick([...KEYS, 'public']));
  const body = packBatch(keys.map((key) => ({ kind: 'put', key, value })));
  submit({ kind: 'command', machine: 'kv', body });
}

/** Writes a key. Sometimes the write is placed in a transaction branch that is never executed. */
function write(random: Random, submit: Submit): void {
  const body = { kind: 'put', key: random.pick(KEYS), value, ...(random.chance(0.3) && { previous: true }) };
  if (random.chance(0.7)) return submit({ kind: 'command', machine: 'kv', body });
  const inner = { kind: 'txn', compare: [], success: [], failure: [body] };
  submit(txnCall([inner]));
}
