/** The requests use the JSON gateway, which authenticates and handles a call with the same code as gRPC. */

import { Agent } from 'node:https';
import { createSecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { ALL_CALLS } from '../../../../src/apps/etcd/all-calls.ts';
import { serveEtcd } from '../../../../src/apps/etcd/serve-etcd.ts';
import { toLeaseId } from '../../../../src/client/lease/lease-id.ts';
import { LEASE_REQUESTS } from '../../../../src/core/machine/store/keys/lease-requests.ts';
import { type App, checkApp } from './app-states.ts';
import { type Caller, createCallers } from './callers.ts';
import type { DisturbedCluster } from './disturbed-cluster.ts';
import {
  DENIED,
  LATE_MARKER,
  MARKER,
  type NearEntitlements,
  type Sample,
  type StatusRule,
  type Wait,
} from './matrix.ts';
import { OpenRequest } from './open-request.ts';
import { appStates } from './server-states.ts';

interface Call extends Pick<Sample, 'open'> {
  readonly body?: object;
  /** What only an entitled caller receives, if that is an error or a part of a stream. */
  readonly served?: RegExp;
  /** Whether every user with a role may make the call, or every user who may write. */
  readonly isForUsers?: boolean;
}

const key = btoa('private');
const name = btoa('election');
const leader = { name, key: btoa('election/1'), rev: 1 };
const PREFIX = { key: btoa('priv'), range_end: btoa('priw') };
const HEALTH = { open: 'probes have no credentials' };
const STATUS = { open: "etcd's clients read it before they log in" };

const CALLS: Readonly<Record<string, Call>> = {
  'KV/Range': { body: { key } },
  'Watch/Watch': { body: { create_request: { key, start_revision: 1 } }, served: /"events"/ },
  'KV/Range of a prefix': { body: PREFIX },
  'Watch/Watch of a prefix': {
    body: { create_request: { ...PREFIX, start_revision: 1 } },
    served: /"events"/,
  },
  'KV/Put': { body: { key, prev_kv: true } },
  'KV/DeleteRange': { body: { key: btoa('deletable'), prev_kv: true } },
  'KV/Txn': { body: { success: [{ request_put: { key: btoa('other/key') } }, { request_range: { key } }] } },
  'KV/Txn on a prefix': { body: { success: [{ request_range: PREFIX }] } },
  'KV/Txn that compares a prefix': {
    body: {
      compare: [{ ...PREFIX, target: 'VERSION' }],
      success: [{ request_put: { key: btoa('other/key') } }],
    },
  },
  'KV/DeleteRange of a prefix': {
    body: { key: btoa('deletabl'), range_end: btoa('deletabm'), prev_kv: true },
  },
  'KV/Compact': { body: { revision: 2 } },
  'Lock/Lock': { body: { name: btoa('lock'), lease: 7 } },
  'Lock/Unlock': { body: { key } },
  'Election/Campaign': { body: { name: btoa('vacant'), lease: 7 } },
  'Election/Leader': { body: { name } },
  'Election/Observe': { body: { name }, served: /"kv"/ },
  'Election/Proclaim': { body: { leader }, served: /election: not leader/ },
  'Election/Resign': { body: { leader } },
  'Lease/LeaseGrant': { body: { TTL: 600 }, isForUsers: true },
  'Lease/LeaseKeepAlive': { body: { ID: 7 }, isForUsers: true },
  'Lease/LeaseTimeToLive': { body: { ID: 7, keys: true } },
  'Lease/LeaseLeases': {},
  'Lease/LeaseRevoke': { body: { ID: 7 } },
  'Cluster/MemberList': STATUS,
  'Cluster/MemberRemove': { body: { ID: 1 }, served: /voter|re-configuration/ },
  'Cluster/MemberPromote': { body: { ID: 1 }, served: /only promote a learner|"members"/ },
  'Maintenance/Status': STATUS,
  'Maintenance/Alarm': STATUS,
  'Maintenance/Defragment': { open: 'it does nothing' },
  'Maintenance/MoveLeader': { body: { targetID: 1 } },
  'Maintenance/HashKV': {},
  'Maintenance/Snapshot': {},
  'Auth/Authenticate': {
    body: { name: 'valid' },
    open: 'it issues credentials',
    served: /does not accept passwords/,
  },
  'Auth/AuthStatus': { isForUsers: true },
  'Auth/AuthEnable': {},
  'Auth/AuthDisable': { served: /not enabled through the etcd API/ },
  'Auth/UserAdd': { body: { name: 'new', options: { no_password: true } } },
  'Auth/UserGet': { body: { name: MARKER } },
  'Auth/UserList': {},
  'Auth/UserChangePassword': { body: { name: MARKER, password: 'a new password' } },
  'Auth/UserGrantRole': { body: { user: MARKER, role: 'admin' } },
  'Auth/UserRevokeRole': { body: { name: MARKER, role: 'private' } },
  'Auth/UserDelete': { body: { name: MARKER } },
  'Auth/RoleAdd': { body: { name: 'new' } },
  'Auth/RoleGet': { body: { role: 'private' } },
  'Auth/RoleList': {},
  'Auth/RoleGrantPermission': { body: { name: 'neighbour', perm: { key } } },
  'Auth/RoleRevokePermission': { body: { role: 'private', key: btoa(MARKER) } },
  'Auth/RoleDelete': { body: { role: 'private' } },
  'Health/Check': HEALTH,
  'Health/Watch': HEALTH,
};
const NEAR: NearEntitlements = {
  reader: /KV\/Range|Txn on|Watch|\/Leader|Observe|HashKV/,
  writer: /LeaseRevoke|Unlock/,
  backup: /Snapshot/,
  // The first two only read the mode, since they have nothing to change.
  auth: /Auth(Enable|Disable)|(User|Role)(Get|List)/,
};

const STATUSES: StatusRule = (cell) => {
  const [, { name: caller }] = cell;
  // The server closes the connection of a revoked certificate.
  if (caller.endsWith('revoked certificate')) return [401, 503];
  // The certificate `unknown`, a node and a server without the permission to delegate have no suitable role.
  return /anonymous|empty|unknown certificate|delegation/.test(caller) ? [403] : DENIED(cell);
};
const PAGES = ['/version', '/metrics', '/health', '/livez', '/readyz'];

/** The JSON path of each supported call; empty if it has none. */
const PATHS = new Map(
  ALL_CALLS.filter(({ kind }) => kind !== 'refused').map((call) => [call.name.split('.').at(-1)!, call.path]),
);

const callOf = (title: string): string => title.split(' ')[0]!;
const pathOf = (title: string): string | undefined => PATHS.get(callOf(title));

/** Returns the status that stands for a response. A closed connection, a missed deadline or overload counts as unavailable. */
function statusOf(status: number, text: string): number {
  // The stream of a cancelled watch has the status 200.
  if (/"cancel_reason":"etcdserver: permission denied/.test(text)) return 403;
  if (/"cancel_reason":"etcdserver: invalid auth token/.test(text)) return 401;
  return status === 0 || /deadline exceeded|too many requests/.test(text) ? 503 : status;
}

function decode(text: string): string {
  return text.replaceAll(
    /"([A-Za-z\d+/]{14,}=*)"/g,
    (all, bytes: string) => all + Buffer.from(bytes, 'base64').toString(),
  );
}

async function prepare({ admin, authority, ca }: DisturbedCluster): Promise<App> {
  const callers = await createCallers(admin, authority);
  await admin.auth.addRole('private', { read: [`kv:${MARKER}`] });
  await admin.auth.addUser(MARKER, { roles: ['private'] });
  await admin.machine(LEASE_REQUESTS).command({ kind: 'grant', ttlMs: 600_000, id: toLeaseId(7n) });
  await admin.kv.put(MARKER, MARKER, { lease: 7n });
  await admin.kv.put('election/1', MARKER);
  // The port needs a certificate, over which a token takes precedence.
  const unknown = authority.user('unknown');
  const agents = new Map<Caller, Agent>();
  const agentOf = (caller: Caller): Agent =>
    agents.getOrInsertComputed(caller, () => {
      const secureContext = createSecureContext({ ca, ...(caller.certificate ?? unknown) });
      // A revocation must also reach a certificate without an open connection.
      const agent = new Agent({ secureContext, keepAlive: caller.entitled !== 'formerly', maxSockets: 4 });
      onTestFinished(() => agent.destroy());
      return agent;
    });
  const files = authority.node(9, 'require', { hosts: ['127.0.0.1'] });
  const start: App['start'] = async ({ connect, token: own, timeoutMs }) => {
    const server = await serveEtcd({
      client: connect({ token: own }),
      connect({ token, user }) {
        if (user !== undefined) return connect({ token: own, onBehalfOf: user });
        return connect(token === '' ? { anonymous: true } : { token });
      },
      certificate: { cert: files.cert, key: files.key },
      clientCa: files.ca,
      signals: false,
      onBug: (error) => expect.soft(error).toBeUndefined(),
    });
    onTestFinished(() => server.close());
    const open = (caller: Caller, line: string, body?: object): OpenRequest => {
      const headers = {
        'grpc-timeout': `${timeoutMs}m`,
        ...(caller.token !== undefined && { authorization: caller.token }),
      };
      const options = { headers, agent: agentOf(caller) };
      return new OpenRequest(server.url, line, options, body);
    };
    const sampleOf = (title: string, line: string, call: Call): Sample => ({
      name: title,
      open: call.open,
      async send(caller) {
        const { isSuccess, status, text } = await open(caller, line, call.body).finish(
          /"(events|kv|canceled)".*\n/,
        );
        return {
          isServed: call.served?.test(text) ?? isSuccess,
          status: statusOf(status, text),
          text: decode(text),
        };
      },
    });
    const waitOf =
      (title: string): Wait =>
      async (caller) => {
        const { body, served } = CALLS[title]!;
        const read = await open(caller, `POST ${pathOf(title)}`, body).follow(served!);
        return () => decode(read());
      };
    const calls = Object.entries(CALLS).filter(
      ([title, call]) => pathOf(title) !== '' || call.open === undefined,
    );
    return {
      samples: [
        ...calls.map(([title, call]) => sampleOf(title, `POST ${pathOf(title)}`, call)),
        ...PAGES.map((path) => sampleOf(path, `GET ${path}`, HEALTH)),
      ],
      waits: { watch: waitOf('Watch/Watch'), observe: waitOf('Election/Observe') },
    };
  };
  return {
    callers,
    start,
    near: NEAR,
    statusesOf: STATUSES,
    writeLate: () => Promise.all(['private', 'election/1'].map((each) => admin.kv.put(each, LATE_MARKER))),
    isEntitled: ([sample, caller]) =>
      CALLS[sample.name]?.isForUsers === true && /neighbour|demoted/.test(caller.name),
  };
}

test('every call of the etcd API has a sample', () => {
  expect([...new Set(Object.keys(CALLS).map(callOf))].toSorted()).toEqual([...PATHS.keys()].toSorted());
});

test.each(appStates('etcd'))('the etcd API admits no refused caller: %s', (state) =>
  checkApp(state, prepare),
);
