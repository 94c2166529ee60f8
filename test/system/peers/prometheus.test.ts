import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ALERT_RULES, rulesFile } from '../../../cli/commands/monitoring/alert/alert-rules.ts';
import { PANELS } from '../../../cli/commands/monitoring/alert/dashboard.ts';
import { connect } from '../../../src/client/client.ts';
import { join, nameRoute, type Service } from '../../../src/service/join.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { listen } from '../../service/fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 120_000;

interface QueryResponse {
  readonly data: { readonly result: readonly { readonly value: readonly [time: number, value: string] }[] };
}

let cluster: InProcessCluster;
let service: Service;

beforeAll(async () => {
  cluster = await InProcessCluster.start(3);
  const store = cluster.members.map(({ address }) => address);
  await using client = connect(store);
  await client.kv.put('greeting', 'hi', { timeoutMs: TIMEOUT_MS });
  await client.kv.get('greeting', { timeoutMs: TIMEOUT_MS });
  const server = await listen((request, response) => {
    nameRoute(request, 'GET /orders/{id}');
    response.end();
  });
  service = await join(server, { service: 'orders', store, signals: false, noticeMs: 0 });
  await (await service.call('orders').fetch('/orders/7')).text();
});

afterAll(async () => {
  await service.close();
  await cluster[Symbol.asyncDispose]();
});

test('promtool finds no problems in the metrics of nodes and services', async () => {
  const { address, port } = service.place;
  for (const endpoint of [...cluster.members.map((member) => member.address), `${address}:${port}`]) {
    const response = await fetch(`http://${endpoint}/metrics`);
    const checked = new Promise((resolve) => {
      const { stdin } = execFile('promtool', ['check', 'metrics'], (error, stdout, stderr) =>
        resolve({ error, said: stdout + stderr }),
      );
      void response.text().then((text) => stdin?.end(text));
    });
    expect(await checked).toEqual({ error: null, said: '' });
  }
});

test('the alert for a dead node lasts until the node responds', async () => {
  const directory = temporaryDirectory();
  const labels = 'job="kvorum",instance="a:1"';
  const rule = ALERT_RULES.find(({ name }) => name === 'KvorumNodeDown');
  const alert = {
    exp_labels: { job: 'kvorum', instance: 'a:1', severity: 'warning' },
    exp_annotations: { summary: 'Node a:1 is not responding.', next: rule?.next },
  };
  const tests = {
    rule_files: ['rules.json'],
    tests: [
      {
        interval: '1m',
        input_series: [
          { series: `up{${labels}}`, values: '1x10 0x200 1x10' },
          { series: `kvorum_node_info{${labels}}`, values: '1x10 stale _x199 1x10' },
        ],
        alert_rule_test: [20, 190, 215].map((minute) => ({
          eval_time: `${minute}m`,
          alertname: 'KvorumNodeDown',
          exp_alerts: minute < 211 ? [alert] : [],
        })),
      },
    ],
  };
  await writeFile(resolve(directory, 'rules.json'), JSON.stringify(rulesFile()));
  await writeFile(resolve(directory, 'test.json'), JSON.stringify(tests));
  const { stdout } = await promisify(execFile)('promtool', ['test', 'rules', `${directory}/test.json`]);
  expect(stdout).toContain('SUCCESS');
});

const series = (name: string, instance: string, hours: number) => ({
  series: `kvorum_gateway_certificate_${name}_seconds{instance="${instance}"}`,
  values: `${hours * 3_600}x240`,
});
const firing = (time: string, instances: readonly string[]) => ({
  expr: 'count by (instance) (ALERTS{alertname="KvorumCertificateEnds",alertstate="firing"})',
  eval_time: time,
  exp_samples: instances.map((instance) => ({ labels: `{instance="${instance}"}`, value: 1 })),
});

test('the alert for a certificate follows its lifetime, if the gateway reports that', async () => {
  const directory = temporaryDirectory();
  const scenario = {
    interval: '1m',
    input_series: [series('start', 'new', 0), series('end', 'new', 4), series('end', 'old', 4)],
    promql_expr_test: [firing('170m', ['old']), firing('190m', ['new', 'old'])],
  };
  await writeFile(resolve(directory, 'rules.json'), JSON.stringify(rulesFile()));
  await writeFile(
    resolve(directory, 'test.json'),
    JSON.stringify({ rule_files: ['rules.json'], tests: [scenario] }),
  );
  const { stdout } = await promisify(execFile)('promtool', ['test', 'rules', `${directory}/test.json`]);
  expect(stdout).toContain('SUCCESS');
});

test('a real Prometheus scrapes the metrics of every node and service, and can query them', async () => {
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const targets = cluster.members.map(({ address }) => address);
  // JSON is valid YAML.
  const config = {
    global: { scrape_interval: '1s' },
    rule_files: [`${directory}/rules.yml`],
    scrape_configs: [
      { job_name: 'kvorum', static_configs: [{ targets }] },
      { job_name: 'services', static_configs: [{ targets: [`127.0.0.1:${service.place.port}`] }] },
    ],
  };
  await writeFile(resolve(directory, 'prometheus.yml'), JSON.stringify(config));
  await writeFile(resolve(directory, 'rules.yml'), JSON.stringify(rulesFile()));
  await promisify(execFile)('promtool', ['check', 'rules', `${directory}/rules.yml`]);
  const prometheus = spawn(
    'prometheus',
    [
      `--config.file=${directory}/prometheus.yml`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ],
    { stdio: 'ignore' },
  );
  const ended = once(prometheus, 'exit');
  const ask = async (query: string): Promise<readonly number[]> => {
    const url = `http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`;
    const { data } = (await (await fetch(url)).json()) as QueryResponse;
    return data.result.map(({ value: [, text] }) => Number(text));
  };
  try {
    await until({ what: 'three nodes and a service', timeoutMs: TIMEOUT_MS }, async () => {
      const up = await ask('up == 1').catch(() => []);
      return up.length === 4;
    });
    expect(await ask('sum(kvorum_is_leader)')).toEqual([1]);
    expect(await ask('min(kvorum_has_leader)')).toEqual([1]);
    const puts = 'sum(kvorum_request_duration_seconds_count{machine="kv",kind="command"})';
    expect(await ask(puts)).toEqual([1]);
    const [p99] = await ask('histogram_quantile(0.99, sum by (le) (kvorum_stage_duration_seconds_bucket))');
    expect(p99).toBeGreaterThan(0);
    for (const { when } of ALERT_RULES)
      expect({ when, raised: await ask(when) }).toEqual({ when, raised: [] });
    for (const [query] of PANELS.flatMap(({ queries }) => queries)) {
      const shown = query.replace('$__rate_interval', '1m');
      await until(
        { what: `lines of ${shown}`, timeoutMs: TIMEOUT_MS },
        async () => (await ask(shown)).length > 0,
      );
    }
    const orders = 'service="orders",route="GET /orders/{id}",status="2xx"';
    expect(await ask(`kvorum_service_request_duration_seconds_count{${orders}}`)).toEqual([1]);
  } finally {
    prometheus.kill();
    await ended;
  }
});
