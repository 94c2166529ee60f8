/** The flags whose effect the property does not check, each with the reason. */

/** Flags that all commands get from one place, and that have an effect only in some environments. */
export const SHARED_FLAGS: Readonly<Record<string, string>> = {
  '--endpoints': 'selects the cluster; test/cli/connection tests it',
  '--timeout': 'matters only if the cluster is slow; test/cli/connection tests it',
  '--ca': 'matters only with TLS',
  '--cert': 'matters only with TLS',
  '--key': 'matters only with TLS',
  '--token-file': 'matters only with authentication',
  '--yes': 'answers a prompt, which only a terminal gets; destructive-commands.io.test.ts tests it',
  '--quiet': 'omits notes, of which a command may have none',
  '--from': 'selects among several nodes, and is read together with --consistency',
  '--output': 'is another spelling of --json',
};

const SERVES = 'runs until a signal, or starts other processes';
const LOCAL = "manages this host's processes or files, not a cluster that it connects to";
const REAL_NODE = 'needs what only a real node has: its files, logs, logins or backup stream';

/** Commands that the property cannot run, with their subcommands. The tests of each command cover its flags. */
export const UNTRIED_COMMANDS: Readonly<Record<string, string>> = {
  ...withReason(SERVES, [
    'dev',
    'up',
    'node',
    'run',
    'exec',
    'shell',
    'schedule',
    'api',
    'dashboard',
    'top',
    'play',
    'sim',
    'lock hold',
    'elect lead',
    'queue work',
    'service watch',
    'service restart',
    'collection watch',
    'shop serve',
    'gateway start',
    'gateway top',
    'gateway rotate-keys',
    'etcd start',
    'consul start',
    'alert run',
    'alert test',
    'backup run',
    'backup drill',
  ]),
  ...withReason(LOCAL, [
    'cluster',
    'init',
    'config',
    'recover',
    'logs',
    'why refused',
    'cert ca',
    'cert node',
    'cert client',
    'cert server',
    'cert show',
  ]),
  ...withReason(REAL_NODE, [
    'backup save',
    'backup verify',
    'backup restore',
    'backup undo',
    'backup prune',
    'audit',
    'member add',
    'member invite',
    'member spare',
    'trace',
    'events',
    'login',
    'auth enable',
    'auth observe',
  ]),
  'why slow': 'needs the latencies of a real node; why-slow.long.test.ts tests its flag',
  'etcd import': 'needs an etcd server',
  migrate: "imports the user's module",
  sql: 'loads DuckDB, which takes seconds',
};

/** Single flags that the property cannot run. */
export const UNTRIED_FLAGS: Readonly<Record<string, string>> = {
  'service add --keep': SERVES,
  'watch --exec': SERVES,
  'service add --check': 'needs a Consul-compatible agent',
  'service add --agent': 'needs a Consul-compatible agent',
};

/** Flags that a command uses, but that change nothing for the data of these lines. A key is a command and a flag. */
export const UNCHANGING_FLAGS: Readonly<Record<string, string>> = {
  ...withReason('asks for the output that the command prints anyway', [
    'get --values',
    'export --json',
    'collection get --json',
    'collection update --json',
    'collection export --json',
    'alert rules --json',
    'alert dashboard --json',
  ]),
  ...withReason('decides only for an index with an optional later field; see readers.io.test.ts', [
    'collection query --missing',
    'collection count --missing',
    'collection update-many --missing',
    'collection delete-many --missing',
  ]),
  ...withReason('decides only if a number names two records', [
    ...['show', 'update', 'role', 'reset', 'delete'].map((verb) => `shop user ${verb} --user-by`),
    ...['show', 'update', 'delete'].map((verb) => `shop product ${verb} --product-by`),
    ...['add', 'place'].flatMap((verb) => [
      `shop order ${verb} --user-by`,
      `shop order ${verb} --product-by`,
    ]),
    'shop order list --user-by',
    'shop product show --sku',
  ]),
  ...withReason('overrides a refusal, which valid input does not meet', [
    ...['increment', 'put', 'update', 'update-many', 'delete-many', 'import'].map(
      (verb) => `collection ${verb} --force`,
    ),
    'collection import --continue',
    'shop product import --overwrite',
  ]),
  ...withReason('filters a list that the store of these lines leaves empty', [
    ...['--limit', '--since', '--until'].flatMap((flag) => [`backup list ${flag}`, `alert list ${flag}`]),
    'alert list --all',
    'lock list --limit',
    'elect list --limit',
    'machine list --limit',
  ]),
  ...withReason('needs a holder; without one, the dry run fails as the command does', [
    'lock break --dry-run',
    'elect break --dry-run',
  ]),
  ...withReason(
    'decodes text that is not ASCII, and the file has none',
    ['import', 'txn', 'collection import', 'consul import', 'shop product import'].map(
      (name) => `${name} --encoding`,
    ),
  ),
  ...withReason('decides only while a node is down; script-checks.io.test.ts tests it', [
    'status --cluster',
    'status --endpoint-check',
    'member list --needs-leader',
  ]),
  'watch --wait': 'decides only if the limit is not reached; script-checks.io.test.ts tests it',
  'alert dismiss --reason': 'is recorded with a dismissal, and no alert is open',
  'consul import --http': 'names the agent for services, and the file has only keys',
  'erase --wait': 'bounds a wait that a dry run does not reach',
  'queue show --results': 'shows the steps of a workflow, and the message has none',
  'shop order archive --every': 'makes the command run until a signal, except in a dry run',
};

function withReason(reason: string, names: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(names.map((name) => [name, reason]));
}
