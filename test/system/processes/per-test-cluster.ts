import { afterEach, beforeEach } from 'vitest';
import { toRow } from '../../../cli/commands/clusters/cluster/node-table.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { MemberReports } from '../../../cluster/member-reports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { kvorum, type Outcome } from './command.ts';

export interface StatusRow {
  readonly id: number;
  readonly process: string;
  readonly pid?: number | undefined;
  readonly member?: string | undefined;
  readonly role?: string | undefined;
}

interface ShopRow {
  readonly name: string;
  readonly process: string;
  readonly pid?: number | undefined;
  readonly ready: boolean;
}

export interface Status {
  readonly endpoints: readonly string[];
  readonly leader?: number;
  readonly partition?: readonly (readonly number[])[];
  readonly nodes: readonly StatusRow[];
  readonly shop: readonly ShopRow[];
}

/** Commands on a local cluster that is private to each test. */
export interface PerTestCluster {
  readonly dir: string;
  readonly port: string;
  readonly cluster: (...args: readonly string[]) => Promise<Outcome>;
  readonly status: () => Promise<Status>;
  readonly statusWhere: (what: string, wanted: (status: Status) => boolean) => Promise<Status>;
}

/** Gives each test of a file a directory and a port for a cluster, and stops the cluster after the test. */
export function usePerTestCluster(): PerTestCluster {
  let dir = '';
  let port = '';
  beforeEach(() => {
    dir = temporaryDirectory();
    port = String(clusterPort());
  });
  afterEach(async () => {
    await kvorum('cluster', 'stop', '--dir', dir);
  });
  const cluster = (...args: readonly string[]): Promise<Outcome> => kvorum('cluster', ...args, '--dir', dir);
  const status = async (): Promise<Status> => JSON.parse((await cluster('status', '--json')).stdout);
  const statusWhere = (what: string, wanted: (status: Status) => boolean): Promise<Status> =>
    until({ what, timeoutMs: 90_000 }, async () => {
      const found = await readStatus(dir);
      return wanted(found) ? found : undefined;
    });
  return {
    get dir() {
      return dir;
    },
    get port() {
      return port;
    },
    cluster,
    status,
    statusWhere,
  };
}

/** Reads what `status` shows, without starting a process for each poll. */
async function readStatus(path: string): Promise<Status> {
  const local = LocalCluster.open({ path });
  const [reports, shop] = await Promise.all([new MemberReports(local).read(), local.shop.report()]);
  return { endpoints: local.endpoints, nodes: reports.map(toRow), shop };
}
