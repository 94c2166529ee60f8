import type { Command } from 'commander';
import type { LookupOptions } from '../../../../src/client/registry-client.ts';
import type {
  ServiceInstance,
  ServiceSummary,
} from '../../../../src/core/machine/features/registry/registry-types.ts';
import { INTERNAL_FIELDS } from '../../../../src/lib/base/join-metadata.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { addReadFlags, type ReadFlags, readOptions } from '../../../connection/read-flags.ts';
import { addLimitFlag, collect } from '../../../input/parsers.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { notFound } from '../../../output/failure.ts';
import { printJson, printTable, shortenCell } from '../../../output/output.ts';
import { printColumns } from '../../../output/print-columns.ts';
import { addressOf } from './address.ts';
import { parseMeta } from './instance-flags.ts';

type Row = readonly string[];

/** Maximum length of a health check's output in the table. `--json` shows the output in full. */
const OUTPUT_LENGTH_MAX = 80;

interface ListFlags extends DataFlags, ReadFlags {
  readonly tag?: readonly string[];
  readonly meta?: readonly string[];
  readonly passing?: boolean;
  readonly checks?: boolean;
  readonly limit?: number;
}

/** Adds `kvorum service list`, which lists all services, or the instances of one. */
export function addServiceListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list [service]', 'List all services, or the instances of one', [
    'npx kvorum service list',
    'npx kvorum service list api --passing --tag v2',
  ])
    .alias('ls')
    .option('--tag <tag>', 'only instances with this tag; may be given more than once', collect)
    .option('--meta <name=value>', 'only instances with this metadata; may be given more than once', collect)
    .option('--passing', 'only instances that accept requests')
    .option('--checks', 'show the checks of each instance with their last output');
  addReadFlags(command);
  addLimitFlag(command);
  refuseIfUnused(command, 'without a service', ['--checks'], (_, operands) => operands.length === 0);
  onCluster(command, (cli, service: string | undefined, flags: ListFlags) =>
    service === undefined ? listServices(cli, flags) : listInstances(cli, service, flags),
  );
}

async function listServices({ client, call }: CliContext, flags: ListFlags): Promise<void> {
  const found = await client.registry.services({ ...call, ...readOptions(flags) });
  const isFiltered = (flags.tag ?? flags.meta ?? flags.passing) !== undefined;
  const lookup = { ...call, ...lookupOptions(flags) };
  const services: ServiceSummary[] = [];
  for (const summary of found) {
    if (services.length === flags.limit) break;
    if (!isFiltered || (await client.registry.lookup(summary.service, lookup)).length > 0)
      services.push(summary);
  }
  if (flags.json === true) return printJson({ services });
  const isAnyDraining = services.some(({ draining }) => draining > 0);
  printColumns(services, {
    SERVICE: ({ service }) => service,
    PASSING: ({ passing }) => String(passing),
    ...(isAnyDraining && { DRAINING: ({ draining }) => String(draining) }),
    CRITICAL: ({ critical }) => String(critical),
    TAGS: ({ tags }) => listed(tags),
  });
}

/** Prints the instances of a service. Throws CommandFailure NOT_FOUND if there are none. */
export async function listInstances(
  { client, call }: CliContext,
  service: string,
  flags: ListFlags,
): Promise<void> {
  const found = await client.registry.lookup(service, { ...call, ...lookupOptions(flags) });
  const instances = found.slice(0, flags.limit);
  if (flags.json === true) printJson({ service, instances });
  else if (flags.checks === true)
    printTable(['ID', 'HOST', 'CHECK', 'STATUS', 'OUTPUT'], instances.flatMap(checkRows));
  else if (instances.length > 0)
    printTable(['ID', 'ADDRESS', 'STATUS', 'TAGS', 'META'], instances.map(instanceRow));
  if (found.length === 0) throw notFound(`service ${service} has no matching instance`);
}

function lookupOptions(flags: ListFlags): LookupOptions {
  const { tag: tags = [], meta = [], passing: passingOnly = false } = flags;
  return { ...readOptions(flags), tags, meta: parseMeta(meta), passingOnly };
}

function instanceRow(instance: ServiceInstance): readonly string[] {
  const { id, status, tags, meta } = instance;
  return [
    id,
    addressOf(instance),
    status,
    listed(tags),
    listed(
      Object.entries(meta).flatMap(([name, value]) => (INTERNAL_FIELDS.has(name) ? [] : `${name}=${value}`)),
    ),
  ];
}

/**
 * Returns one table row per health check. An instance gets a row of its own if it has no checks, or if it is critical
 * only because its host's agent is down.
 */
export function checkRows(instance: ServiceInstance): readonly Row[] {
  const { id, host, hostId, status, checks = [] } = instance;
  const row = (check: string, state: string, output: string): Row => [
    hostId ?? id,
    host ?? '-',
    check,
    state,
    output,
  ];
  const rows = checks.map((check) => row(check.name, check.status, onOneLine(check.output)));
  const isFailing = checks.some((check) => check.status === 'critical');
  if (host !== undefined && status === 'critical' && !isFailing)
    return [row('-', status, 'the agent of its host is down'), ...rows];
  return rows.length === 0 ? [row('-', status, '')] : rows;
}

function onOneLine(output: string): string {
  return shortenCell(output.trim().replaceAll(/\s+/g, ' '), OUTPUT_LENGTH_MAX);
}

export function listed(args: readonly string[]): string {
  return args.length === 0 ? '-' : args.join(',');
}
