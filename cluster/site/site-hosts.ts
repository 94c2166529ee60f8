import { join, resolve } from 'node:path';
import { isRecord } from '../../src/lib/base/is-object.ts';
import { OperationError } from '../../src/lib/base/operation-error.ts';
import type { SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { splitList } from '../../src/lib/text/split-list.ts';
import { hostOf, parseHosts } from '../../src/operations/node/hosts.ts';
import { plainName } from './resolve-fields.ts';
import type { SiteFile } from './site-file.ts';
import type { WrittenField } from './site-variables.ts';

/** Top-level fields of a file, by their normalized names. */
export type TopFields = ReadonlyMap<string, WrittenField>;

/** Returns the site's nodes as `host:port`, and all hosts that are listed in the `on` field of any section. */
export function hostsOf(site: SiteFile): {
  readonly nodes: readonly string[];
  readonly others: readonly string[];
} {
  const top = topFields(site);
  const nodes = nodesOf(top.get('hosts')?.value, []);
  // Also search one level deeper, because each service is nested under `services`.
  const groups = [...top.values()].flatMap(({ value }) =>
    isRecord(value) ? [value, ...Object.values(value)] : [],
  );
  return { nodes, others: [...new Set(groups.flatMap((group) => onOf(group) ?? []))] };
}

/** Returns where a service runs: the nodes of its hosts as `host:port`, and the names of those that have no node. */
export function entriesRunning(site: SiteFile, service: string): readonly string[] {
  const { nodes } = hostsOf(site);
  const services = topFields(site).get('services')?.value;
  const on = isRecord(services) ? onOf(services[service]) : undefined;
  if (on === undefined) return nodes;
  return on.flatMap((host) => {
    const own = nodes.filter((node) => hostOf(node) === host);
    return own.length > 0 ? own : [host];
  });
}

/** Returns the top-level fields. */
export function topFields({ fields }: SiteFile): TopFields {
  return new Map(Object.entries(fields).map(([name, value]) => [plainName(name), { name, value }]));
}

/** Returns the data directory: `data` beside the file, unless `dir` names another directory. */
export function dataDirectoryOf(site: SiteFile): string {
  const dir = topFields(site).get('dir')?.value;
  return resolve(site.directory, typeof dir === 'string' ? dir : 'data');
}

/** Returns the directory in which `kvorum up` stores the logs of its processes. */
export function logsDirectoryOf(site: SiteFile): string {
  return join(dataDirectoryOf(site), 'logs');
}

/** Parses the field `hosts` into `host:port` entries, skipping invalid items. */
export function nodesOf(value: unknown, issues: SettingsIssue[]): readonly string[] {
  if (value === undefined) return [];
  const items = Array.isArray(value) && value.length > 0 ? value : [value];
  const seen: string[] = [];
  for (const [at, item] of items.entries()) {
    try {
      const addresses = parseHosts(typeof item === 'string' ? item : '');
      const twice = addresses.find((address) => seen.includes(address));
      if (twice !== undefined) throw new OperationError('BAD_USAGE', `${twice} is listed twice.`);
      seen.push(...addresses);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      issues.push({ path: Array.isArray(value) ? ['hosts', at] : ['hosts'], detail: error.message });
    }
  }
  return seen;
}

/** Returns the hosts in a section's `on` field. Undefined means that the section runs on all hosts. */
export function onOf(section: unknown): readonly string[] | undefined {
  const on = isRecord(section) ? section['on'] : undefined;
  const hosts = typeof on === 'string' ? splitList(on) : Array.isArray(on) ? on.map(String) : undefined;
  // Strip the port: a host may be written as `host:port`, as in the `hosts` field.
  return hosts?.map((host) => host.toLowerCase().replace(/^([^:]+|\[.*\]):\d+$/, '$1'));
}
