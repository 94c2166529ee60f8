import { expect, onTestFinished, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { DashboardAction } from '../../../../src/apps/dashboard/actions/action.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import { versionOf } from '../../../../src/apps/dashboard/sources/document-fields.ts';
import { VIEW_SOURCES } from '../../../../src/apps/dashboard/sources/view-sources.ts';
import { readPageFiles } from '../../../../src/apps/shared/page-files.ts';
import { METRICS_REPORT, selfReportMeta } from '../../../../src/service/self-reports.ts';
import { refusingEndpoint } from '../../../client/fixture.ts';
import { until } from '../../../support/until.ts';
import {
  accessTo,
  type App,
  type AppAccess,
  checkApp,
  createTokenCallers,
  type RunningApp,
  startFilled,
} from './app-states.ts';
import { bearer, type Caller } from './callers.ts';
import type { DisturbedCluster } from './disturbed-cluster.ts';
import {
  isAuthenticated,
  isUsed,
  LATE_MARKER,
  MARKER,
  type NearEntitlements,
  type Sample,
  type StatusRule,
} from './matrix.ts';
import { OpenRequest } from './open-request.ts';
import { appStates } from './server-states.ts';

/** The query of each view, and what it shows only to an entitled viewer. */
const VIEWS: Readonly<Record<string, readonly [query: string, served: string]>> = {
  keys: ['key=private', MARKER],
  '': ['', '"items"'],
  services: ['service=web', MARKER],
  routes: ['', MARKER],
  traffic: ['', '"reporter"'],
  clients: ['', '"silent":[]'],
  configuration: ['revision=1', MARKER],
  collections: ['collection=items', MARKER],
  jobs: ['queue=double', '"private"'],
  shop: ['', '"problem":""'],
  requests: ['', '"problem":""'],
};
/** Part of the first event with a view's data or error. */
const LOADED = /"isDenied".*\n/;

const document = {
  collection: 'items',
  key: 'private',
  version: versionOf({ id: 'private', name: MARKER, stock: 0 }),
};
const run = { queue: 'approval', id: 1 };

/** The compiler requires a sample for each kind of action. */
const ACTIONS: Readonly<Record<DashboardAction['kind'], object>> = {
  drain: { service: 'web', id: '1', undo: false },
  put: { key: 'new', value: '', ifRevision: 0, keepTtl: false },
  delete: { key: 'deletable', ifRevision: 2 },
  restore: { key: 'restorable', revision: 1 },
  rollback: { revision: 1, base: 1, reason: 'test' },
  silence: { name: 'node-down', subject: '1', hours: 1, reason: 'test' },
  dismiss: { service: 'web', reason: 'test' },
  queue: { queue: 'double', verb: 'pause' },
  'edit-document': { ...document, set: [], unset: ['name'] },
  'delete-document': document,
  'retry-run': run,
  'retry-from': { ...run, step: 'first', force: false },
  'promote-run': run,
  'signal-run': { ...run, name: 'decided', data: '{}' },
  'cancel-run': { ...run, reason: 'test' },
};

const NEAR: NearEntitlements = {
  reader: /^GET (?!.*view=shop)|\/sql/,
  inspector: /view=jobs/,
  writer: /drain|cancel-run|signal-run/,
  // Without a matching alert, this action only reads the alerts.
  status: /dismiss/,
};

/** A viewer who is logged in, or whose login is still cached, gets a denial within the stream or the result. */
const STATUSES: StatusRule = ([, caller]) =>
  isAuthenticated(caller) ? [200] : isUsed(caller) ? [200, 401] : [401];

async function serve({ connect, timeoutMs }: AppAccess) {
  const server = await serveDashboard({
    connect,
    guide: GATEWAY_GUIDE,
    signals: false,
    limits: { responseTimeoutMs: timeoutMs, pollMs: 200, sqlStatementsMax: 8 },
    onBug: (error) => expect.soft(error).toBeUndefined(),
  });
  onTestFinished(() => server.close());
  const own = { 'x-kvorum-act': '1', origin: new URL(server.url).origin };
  return (caller: Caller, line: string, body?: object, headers = bearer(caller)) =>
    new OpenRequest(server.url, line, { headers: { ...own, ...headers } }, body);
}

/** Registers an instance that the traffic view asks for metrics, and then names as unresponsive. */
async function addReporter({ admin }: DisturbedCluster): Promise<void> {
  const port = Number((await refusingEndpoint()).split(':')[1]);
  const meta = selfReportMeta([METRICS_REPORT]);
  await admin.registry.registerOnce({
    service: 'reporter',
    id: '1',
    address: '127.0.0.1',
    port,
    meta,
    ttlMs: 600_000,
  });
}

/** @param ifRevision - a revision at which the restored key exists, since a restore without a difference only reads */
async function start(access: AppAccess, ifRevision: number): Promise<RunningApp> {
  const open = await serve(access);
  const sampleOf = (line: string, isServed: (text: string) => boolean, body?: object): Sample => ({
    name: `${line} ${JSON.stringify(body) ?? ''}`,
    async send(caller) {
      const { isSuccess, status, text } = await open(caller, line, body).finish(LOADED);
      return { isServed: isSuccess && isServed(text), status, text };
    },
  });
  const samples = [
    ...Object.entries(VIEWS).map(([view, [query, served]]) =>
      sampleOf(`GET /events?view=${view}&${query}`, (text) => text.includes(served)),
    ),
    sampleOf('POST /sql', (text) => text.includes('"result"'), { statement: 'select * from items' }),
    // A result without an error code means that the store has accepted the request.
    ...Object.entries(ACTIONS).map(([kind, fields]) =>
      sampleOf('POST /act', (text) => !/\([A-Z_]+\)/.test(text), {
        kind,
        ...(kind === 'restore' && { ifRevision }),
        ...fields,
      }),
    ),
    ...Array.from(readPageFiles('dashboard').keys(), (file) => ({
      ...sampleOf(`GET /${file}`, () => true),
      open: 'it holds no data',
    })),
  ];
  return { samples, waits: { keys: (caller) => open(caller, 'GET /events?view=keys').follow(LOADED) } };
}

async function prepare(cluster: DisturbedCluster): Promise<App> {
  await addReporter(cluster);
  const { revision } = await cluster.admin.kv.put('restorable', '');
  return {
    callers: await createTokenCallers(cluster),
    start: (access) => start(access, revision),
    near: NEAR,
    statusesOf: STATUSES,
    // It shows the outage to browsers on its own host, and calls the nodes for them without credentials.
    unconnectedStatusesOf: () => [200],
    writeLate: () => cluster.admin.kv.put('private', LATE_MARKER),
  };
}

test('every view of the dashboard has a sample', () => {
  expect(Object.keys(VIEWS).toSorted()).toEqual([...VIEW_SOURCES.keys()].toSorted());
});

test.each(appStates('dashboard'))('the dashboard admits no refused caller: %s', (state) =>
  checkApp(state, prepare),
);

test('the open page of a user admits nobody who knows only its name', async () => {
  const cluster = await startFilled();
  const access = await accessTo(cluster);
  await cluster.admin.auth.addUser('ann', { password: 'correct horse', roles: ['admin'] });
  await cluster.enableAuth();
  const open = await serve(access);
  const openPage = (login: string) =>
    open({ name: login, entitled: 'never' }, 'GET /events?view=keys&key=private', undefined, {
      authorization: `Basic ${btoa(login)}`,
    });
  await openPage('ann:correct horse').follow(new RegExp(MARKER));
  expect((await openPage('ann:another one').finish(LOADED)).status).toBe(401);
});

test('an open page preserves neither the data nor the login that its viewer has lost', async () => {
  const cluster = await startFilled();
  const { auth, gateway } = cluster.admin;
  const access = await accessTo(cluster);
  await gateway.apply({ shop: false, routes: [{ path: `/${MARKER}`, to: 'missing' }] }, { base: 1 });
  await cluster.enableAuth();
  const open = await serve(access);
  const openPage = (view = 'keys') =>
    open({ name: 'viewer', entitled: 'formerly', token: access.token }, `GET /events?view=${view}`);
  const first = openPage();
  await first.follow(LOADED);
  await first.follow(/"unserved":\[\{/);

  first.text = '';
  await auth.updateUser('server', { roles: ['service'] });
  await first.follow(/"isDenied":true/);
  await first.follow(/"unserved":\[\]/);
  expect((await openPage().finish(LOADED)).text).not.toContain(MARKER);

  await addReporter(cluster);
  const showsReporter = async () => (await openPage('traffic').finish(LOADED)).text.includes('"reporter"');
  await until("the instance's traffic", showsReporter);
  await auth.updateUser('server', { roles: ['observer'] });
  await until('only the traffic of nodes', async () => !(await showsReporter()));

  await auth.updateUser('server', { active: false });
  await first.follow(/refuses your login/);
  expect((await openPage().finish(LOADED)).status).toBe(401);
});
