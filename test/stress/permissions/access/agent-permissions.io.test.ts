/** The agent checks its callers itself, so each route and verb must refuse a permission that is one step too small. */

import { expect, onTestFinished, test } from 'vitest';
import { VERBS } from '../../../../src/apps/consul/http/txn-endpoint.ts';
import { serveConsul } from '../../../../src/apps/consul/serve-consul.ts';
import { connect } from '../../../../src/client/client.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { clientOf } from '../../../client/fixture.ts';
import { agentSamples, BILLING, sendToAgent } from './agent-samples.ts';
import type { Caller } from './callers.ts';
import { addUser } from './role-users.ts';

type Need = readonly [may: 'read' | 'write', resource: string];

/** What each request needs, by the first pattern that matches it. The lists only omit what their caller may not see. */
const NEEDS: readonly (readonly [RegExp, Need | undefined])[] = [
  [/^GET \/v1\/kv.*(recurse|keys)|"get-tree"/, ['read', 'kv:private*']],
  [/^GET \/v1\/kv|"(get|check-)[\w-]*"/, ['read', 'kv:private']],
  [/^DELETE .*recurse|"delete-tree"/, ['write', 'kv:private*']],
  [/\/v1\/(kv|txn)/, ['write', 'kv:private']],
  [/^GET \/v1\/session/, ['read', 'kv:.consul/session/']],
  [/^PUT \/v1\/session/, ['write', 'kv:.consul/session/']],
  [/^GET \/v1\/event/, ['read', 'kv:.consul/event/']],
  [/^PUT \/v1\/event/, ['write', 'kv:.consul/event/']],
  [/^GET .*billing/, ['read', 'registry:billing']],
  [/^GET/, undefined],
  [/"(Name|Service)":"new"/, ['write', 'registry:new']],
  // These change the whole host.
  [/agent\/maintenance|"disk"|of the host|deregister.*CheckID/, ['write', 'registry']],
  [/^PUT/, ['write', 'registry:billing']],
];

/** Returns the permissions that are one step smaller: the other verb, one key of a prefix, and a neighbouring name. */
function smallerThan([may, resource]: Need): readonly Need[] {
  if (resource === 'registry')
    return [
      ['read', resource],
      [may, 'registry:billing'],
    ];
  const isPrefix = /[/*]$/.test(resource);
  const name = resource.replace(/[/*]$/, '');
  const narrower = isPrefix ? [name, `${resource.replace('*', '')}a*`] : [`${name}/`, name.slice(0, -1)];
  return [[may === 'read' ? 'write' : 'read', resource], ...narrower.map((each): Need => [may, each])];
}

test('each route and verb of the agent refuses a permission that is one step too small', async () => {
  const { cluster, client: open } = await setUpNode();
  const { token } = await addUser(open, 'server', { roles: ['admin'] });
  await open.auth.setMode('on');
  const client = clientOf(cluster.endpoints, { token });
  const agent = await serveConsul({
    http: { address: '127.0.0.1', port: 0 },
    node: 'one',
    address: '127.0.0.1',
    client,
    connect: (each) =>
      connect(cluster.endpoints, {
        token: each,
        anonymous: each === undefined,
        onConnection: () => undefined,
      }),
    runsScripts: true,
    signals: false,
    onNote: () => undefined,
  });
  onTestFinished(() => agent.close());
  const server: Caller = { name: 'server', entitled: 'always', token };
  const callers = new Map<string, Caller>();
  const callerWith = async ([may, resource]: Need): Promise<Caller> => {
    const name = `${may} ${resource}`;
    // The samples' other operations and services need these.
    const permissions = { read: [], write: ['kv:other/', 'registry:other'] };
    const own = { ...permissions, [may]: [...permissions[may], resource] };
    if (!callers.has(name))
      callers.set(name, { name, entitled: 'never', ...(await addUser(client, `user-${callers.size}`, own)) });
    return callers.get(name)!;
  };
  const session = JSON.parse((await sendToAgent(agent, server, 'PUT /v1/session/create', {})).text).ID;
  const samples = agentSamples(agent, session).filter(({ open: reason }) => reason === undefined);
  const verbs = Array.from(VERBS, (Verb) => ({
    name: `PUT /v1/txn "${Verb}"`,
    send: (caller: Caller) =>
      sendToAgent(agent, caller, 'PUT /v1/txn', [{ KV: { Verb, Key: 'private', Session: session } }]),
  }));
  const wrong: string[] = [];
  for (const { name, send } of [...verbs, ...samples]) {
    const [, need] = NEEDS.find(([pattern]) => pattern.test(name))!;
    if (need === undefined) continue;
    await sendToAgent(agent, server, 'PUT /v1/agent/service/register', BILLING);
    for (const each of [...smallerThan(need), need]) {
      const caller = await callerWith(each);
      const { status } = await send(caller);
      if ((status === 403) === (each === need)) wrong.push(`${name} with ${caller.name}: ${status}`);
    }
  }
  expect(wrong).toEqual([]);
});
