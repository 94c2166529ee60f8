import type { SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { WILDCARD_HOSTS } from '../../src/lib/process/wildcard-address.ts';
import { parseInstances } from '../programs/autoscaler.ts';
import type { PlannedProgram } from './supervised-program.ts';

/** Configuration fields that hold only a port. The field `host` supplies the matching address. */
const PORT_FIELDS: readonly string[] = ['port', 'http-port', 'metrics-port'];
/** Configuration fields, by process kind, that hold a `host:port` address. */
const ADDRESS_FIELDS: Readonly<Record<string, readonly string[]>> = {
  node: ['listen', 'address'],
  consul: ['http', 'dns'],
  etcd: ['listen'],
};
const LOOPBACK = '127.0.0.1';

interface ListenAddress {
  readonly host: string;
  readonly port: string;
}

/** Finds processes of a host that cannot run together because they have the same name or the same port. */
export function findProgramConflicts(programs: readonly PlannedProgram[]): readonly SettingsIssue[] {
  const issues: SettingsIssue[] = [];
  const taken: (ListenAddress & { readonly name: string })[] = [];
  for (const [at, program] of programs.entries()) {
    const { name, kind } = program;
    const path = kind === 'service' ? ['services', name] : [kind === 'node' ? 'hosts' : name];
    if (programs.findIndex((each) => each.name === name) < at)
      issues.push({ path, detail: 'has the same name as another process in this file; rename it' });
    for (const address of listenAddressesOf(program)) {
      const other = taken.find((each) => each.port === address.port && isSameHost(each.host, address.host));
      if (other !== undefined)
        issues.push({ path, detail: `needs port ${address.port}, which ${other.name} already uses` });
      taken.push({ ...address, name });
    }
  }
  return issues;
}

function listenAddressesOf({ kind, settings }: PlannedProgram): readonly ListenAddress[] {
  const textOf = (field: string): string => {
    const found = settings.find((setting) => setting.field === field);
    return found?.texts[0] ?? found?.usual ?? '';
  };
  const alone =
    kind === 'node'
      ? []
      : PORT_FIELDS.map((field) => ({ host: textOf('host') || LOOPBACK, port: textOf(field) }));
  const fullAddresses = (ADDRESS_FIELDS[kind] ?? []).flatMap((field) => {
    const [, host = LOOPBACK, port = ''] = /^(?:(.*):)?(\d+)$/.exec(textOf(field)) ?? [];
    return port === '' ? [] : [{ host: host.replaceAll(/[[\]]/g, ''), port }];
  });
  const [first] = alone;
  // Further instances of a service get the next ports.
  const more = Array.from({ length: instancesOf(textOf('instances')) - 1 }, (_, at) => ({
    host: first?.host ?? LOOPBACK,
    port: first?.port ? String(Number(first.port) + at + 1) : '',
  }));
  // A node listens on only one address, whatever address it advertises.
  const addresses = [...alone, ...more, ...(kind === 'node' ? fullAddresses.slice(0, 1) : fullAddresses)];
  // Port 0 means any free port, so it cannot conflict.
  return addresses.filter(({ port }) => /^[1-9]\d*$/.test(port));
}

/** Returns the maximum number of instances that a service may have on this host. */
function instancesOf(text: string): number {
  return text === '' ? 1 : parseInstances(text).max;
}

function isSameHost(one: string, other: string): boolean {
  return one === other || WILDCARD_HOSTS.includes(one) || WILDCARD_HOSTS.includes(other);
}
