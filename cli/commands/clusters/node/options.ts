import { InvalidArgumentError, Option } from 'commander';
import type { LogFormat } from '../../../../src/node/event-log.ts';
import { parseHosts } from '../../../../src/operations/node/hosts.ts';
import type { LaunchOptions } from '../../../../src/operations/node/launch-options.ts';
import type { MemberAddress } from '../../../../src/wire/client-frames.ts';
import { trustedNetworkOption } from '../../../connection/trusted-network-option.ts';
import { parseNodeId } from '../../../input/node-name.ts';
import {
  collect,
  flagParser,
  parseBytes,
  parseTime,
  parseWhole,
  timeParser,
  wholeParser,
} from '../../../input/parsers.ts';
import { parseSpareAfter } from '../member/spare.ts';

/** Flags of `kvorum node`. */
export interface NodeFlags extends LaunchOptions {
  readonly log?: LogFormat;
}

const NODES_PER_HOST_MAX = 1_000;

const parseMilliseconds = timeParser({ plain: 'ms', min: 0 });

/** Returns the options of `kvorum node`. Most can also be set by an environment variable. */
export function nodeOptions(): readonly Option[] {
  return [...identityOptions(), ...joinOptions(), ...tlsOptions(), ...tuningOptions()];
}

function identityOptions(): readonly Option[] {
  return [
    new Option('--data, --dir <path>', 'data directory; each node needs its own')
      .env('KVORUM_DIR')
      .makeOptionMandatory(),
    new Option('--id <number>', 'id of this node among the --members of a new cluster')
      .env('KVORUM_ID')
      .argParser(parseWhole),
    new Option(
      '--members <list>',
      'all nodes of a new cluster, such as 1=host:7401,2=host:7402; later, their current addresses',
    )
      .env('KVORUM_MEMBERS')
      .argParser(parseMembers),
    new Option(
      '--hosts <list>',
      'hosts of all nodes, the same list on each; a new node bootstraps the cluster with them, or joins it if it exists',
    )
      .env('KVORUM_HOSTS')
      .argParser(flagParser(parseHosts)),
    new Option('--cluster-id <name>', 'name of the cluster, the same on all its nodes').env(
      'KVORUM_CLUSTER_ID',
    ),
    new Option('--address <host:port>', 'address at which other nodes and clients reach this node').env(
      'KVORUM_ADDRESS',
    ),
    new Option('--port <port>', 'short for --address 127.0.0.1:PORT')
      .env('KVORUM_PORT')
      .argParser(parseWhole),
    new Option('--listen <host:port>', 'address to listen on, if it differs from --address').env(
      'KVORUM_LISTEN',
    ),
    new Option(
      '--listen-file <path>',
      'write the address on which the node listens to this file, for a health check',
    ).env('KVORUM_LISTEN_FILE'),
  ];
}

function joinOptions(): readonly Option[] {
  return [
    new Option(
      '--join <endpoints>',
      'join the cluster of the nodes at these endpoints (host:port, separated by commas)',
    ).env('KVORUM_JOIN'),
    new Option(
      '--token-file <file>',
      'with --join: token from `npx kvorum member invite`, with which this node also gets its certificate',
    ).env('KVORUM_JOIN_TOKEN_FILE'),
    new Option('--replace <id>', 'with --join: replace this member, which is removed')
      .env('KVORUM_REPLACE')
      .argParser(parseNodeId),
    new Option('--learner', 'with --join: stay a non-voting learner until `npx kvorum member promote`').env(
      'KVORUM_LEARNER',
    ),
    ...spareOptions(),
    new Option('--join-timeout <time>', 'with --join: how long to keep trying')
      .env('KVORUM_JOIN_TIMEOUT')
      .argParser(parseTime)
      .default(30_000, '30s'),
  ];
}

function spareOptions(): readonly Option[] {
  return [
    new Option('--spare', 'with --join: stay a learner until a member is unresponsive, and then replace it')
      .env('KVORUM_SPARE')
      .conflicts(['replace', 'learner']),
    new Option('--after <time>', 'with --spare: how long a member must be unresponsive')
      .env('KVORUM_SPARE_AFTER')
      .argParser(parseSpareAfter)
      .default(600_000, '10m'),
    new Option('--report-only', 'with --spare: only report which member would be replaced'),
  ];
}

function tlsOptions(): readonly Option[] {
  return [
    new Option('--tls-ca <file>', 'CA of the cluster, to encrypt connections and verify certificates').env(
      'KVORUM_TLS_CA',
    ),
    new Option('--tls-cert <file>', 'certificate of this node, from `npx kvorum cert node`').env(
      'KVORUM_TLS_CERT',
    ),
    new Option('--tls-key <file>', 'private key of that certificate').env('KVORUM_TLS_KEY'),
    new Option(
      '--tls <mode>',
      'with a certificate: reject plaintext connections (default), or accept them while the cluster migrates to TLS',
    )
      .env('KVORUM_TLS')
      .choices(['require', 'accept']),
    new Option(
      '--ca-key <file>',
      "CA key, on nodes that may sign other nodes' certificates; it is never copied",
    ).env('KVORUM_CA_KEY'),
    trustedNetworkOption(
      'admit other hosts without a certificate: clients while authentication is off, and nodes unless TLS is required',
    ),
  ];
}

/** Creates a duration flag. A number without a unit means ms. */
function tickOption(flags: string, env: string, summary: string, defaultMs: number): Option {
  return new Option(flags, summary).env(env).argParser(parseMilliseconds).default(defaultMs);
}

function tuningOptions(): readonly Option[] {
  return [
    tickOption('--tick-ms <ms>', 'KVORUM_TICK_MS', 'length of one timer tick', 20),
    tickOption('--heartbeat-ms <ms>', 'KVORUM_HEARTBEAT_MS', "interval between the leader's heartbeats", 100),
    tickOption(
      '--election-ms <ms>',
      'KVORUM_ELECTION_MS',
      'minimum election timeout; the maximum is twice that',
      800,
    ),
    new Option(
      '--clock-drift-max <share>',
      'maximum clock drift rate (default: 0.1); 0 disables lease reads; must be the same on all nodes',
    )
      .env('KVORUM_CLOCK_DRIFT_MAX')
      .argParser(parseShare),
    new Option('--value-bytes-max <bytes>', 'maximum size of a value')
      .env('KVORUM_VALUE_BYTES_MAX')
      .argParser(parseBytes),
    new Option('--values-on-disk', 'keep only the keys and indexes of documents in memory').env(
      'KVORUM_VALUES_ON_DISK',
    ),
    new Option(
      '--nodes-per-host <count>',
      "number of nodes that share this host's memory under different addresses, as in containers",
    )
      .env('KVORUM_NODES_PER_HOST')
      .argParser(wholeParser(1, NODES_PER_HOST_MAX)),
    new Option('--limit <name=number>', 'any other limit, by its name; may be given more than once')
      .env('KVORUM_LIMIT')
      .argParser(parseLimits),
    new Option(
      '--allow-origin <origin>',
      'allow web pages from this origin to connect; may be given more than once',
    )
      .env('KVORUM_ALLOW_ORIGIN')
      .argParser(collect),
    new Option('--machine <file>', 'module that exports custom state machines; may be given more than once')
      .env('KVORUM_MACHINE')
      .argParser(collect),
    new Option('--allow-faults', 'allow POST /faults to block traffic to other nodes, for tests').env(
      'KVORUM_ALLOW_FAULTS',
    ),
    new Option(
      '--rebuild',
      'move the stored state aside, and rebuild it from the log or from the other nodes',
    ),
    new Option('--log <format>', 'format of the log (default: text on a terminal, json elsewhere)')
      .env('KVORUM_LOG')
      .choices(['json', 'text']),
  ];
}

function parseShare(text: string): number {
  if (!/^0(\.\d{1,6})?$/.test(text))
    throw new InvalidArgumentError('It must be a number from 0 up to, not including, 1, such as 0.1.');
  return Number(text);
}

function parseMembers(text: string): readonly MemberAddress[] {
  return text.split(',').map((item) => {
    const [, id, address] = /^(\d{1,9})=(.+)$/.exec(item.trim()) ?? [];
    if (id === undefined || address === undefined) {
      throw new InvalidArgumentError('It must be a list such as 1=host:7401,2=host:7402.');
    }
    return { id: Number(id), address };
  });
}

function parseLimits(
  text: string,
  before: Readonly<Record<string, number>> | undefined,
): Readonly<Record<string, number>> {
  const limits: Record<string, number> = { ...before };
  for (const item of text.split(',')) {
    const [, name, value = ''] = /^([a-zA-Z]+)=(.+)$/.exec(item.trim()) ?? [];
    if (name === undefined)
      throw new InvalidArgumentError('It must be a name and a number, such as connectionsMax=100.');
    limits[name] = limitParser(name)(value);
  }
  return limits;
}

/** Chooses the parser by the unit in the limit's name. */
function limitParser(name: string): (text: string) => number {
  if (name.includes('Bytes')) return parseBytes;
  return /Ms(?:Min|Max)?$/.test(name) ? parseMilliseconds : parseWhole;
}
