import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { DockerfileParser, type Env } from 'dockerfile-ast';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { createProgram } from '../../cli/program.ts';
import { ALLOCATOR, HEAP_FLAGS } from '../../cluster/spawn-node.ts';
import { DEFAULT_ENDPOINTS } from '../../src/client/default-endpoints.ts';
import { commandLineError } from '../system/manual/commands.ts';
import { ROOT } from '../system/manual/pages.ts';
import { readManifests } from '../system/peers/deploy/manifests.ts';

/**
 * The command that a deployment file gives a container, and its environment variables. Without a command, the image's
 * default runs.
 */
interface ContainerCommand {
  readonly command?: readonly string[] | undefined;
  readonly variables: readonly string[];
}

const DEPLOY_DIRECTORY = join(ROOT, 'cluster/deploy');
const program = await createProgram('');
const dockerfile = DockerfileParser.parse(readFileSync(join(DEPLOY_DIRECTORY, 'Dockerfile'), 'utf8'));
const preset = dockerfile
  .getENVs()
  .flatMap((each: Env) => each.getProperties())
  .map((each) => [each.getName(), each.getValue()] as const);
const [start = ''] = dockerfile.getCMDs().map((each) =>
  each
    .getJSONStrings()
    .map((word) => word.getJSONValue())
    .join(' '),
);

test('a node in a container has the same memory settings as elsewhere', () => {
  expect(start).toBe(['node', ...HEAP_FLAGS, '/srv/kvorum/dist/package/kvorum.js', 'node'].join(' '));
  expect(Object.fromEntries(preset)).toMatchObject(ALLOCATOR);
});

test.each([
  ['Dockerfile', [{ variables: preset.map(([name]) => name) }]],
  ['compose.yaml', composeStarts()],
  ['kubernetes', podStarts()],
])('the commands, flags and variables in %s exist', (_, starts) => {
  const known = variablesOf(program);
  expect(known).toContain('KVORUM_HOSTS');
  // The shop reads its key only from the environment.
  known.push('KVORUM_SHOP_KEY');
  expect(starts).not.toHaveLength(0);
  for (const { command = [], variables } of starts) {
    if (command.length > 0) expect(commandLineError(`npx ${command.join(' ')}`, program)).toBeUndefined();
    expect(known).toEqual(expect.arrayContaining(variables.filter((each) => each.startsWith('KVORUM_'))));
  }
});

test('scaling deletes no volume, and every pod has temporary space', () => {
  const manifests = readManifests(join(DEPLOY_DIRECTORY, 'kubernetes'));
  expect(manifests.find(({ kind }) => kind === 'StatefulSet')?.spec).toMatchObject({
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain', whenDeleted: 'Retain' },
  });
  for (const { containers, volumes } of manifests.flatMap(({ spec }) => spec?.template?.spec ?? [])) {
    expect(containers[0].volumeMounts).toContainEqual({ name: 'tmp', mountPath: '/tmp' });
    expect(volumes).toContainEqual({ name: 'tmp', emptyDir: {} });
  }
});

test('the Compose nodes declare that they share a host, and only the override publishes them', () => {
  const [{ services }, override] = ['compose.yaml', 'compose.ports.yaml'].map((name) =>
    parse(readFileSync(join(DEPLOY_DIRECTORY, name), 'utf8'), { merge: true }),
  );
  const nodes = Object.keys(services).filter((name) => services[name].command === undefined);
  for (const name of nodes) {
    expect(services[name].environment.KVORUM_NODES_PER_HOST).toBe(
      `\${KVORUM_NODES_PER_HOST:-${nodes.length}}`,
    );
    expect(services[name]).not.toHaveProperty('ports');
  }
  const published = DEFAULT_ENDPOINTS.split(',').map((endpoint) => `${endpoint}:7401`);
  expect(nodes.flatMap((name) => override.services[name].ports)).toEqual(published);
});

function composeStarts(): readonly ContainerCommand[] {
  const { services } = parse(readFileSync(join(DEPLOY_DIRECTORY, 'compose.yaml'), 'utf8'), {
    merge: true,
  }) as {
    readonly services: Readonly<
      Record<string, { readonly command?: readonly string[]; readonly environment: object }>
    >;
  };
  return Object.values(services).map(({ command, environment }) => ({
    command,
    variables: Object.keys(environment),
  }));
}

function podStarts(): readonly ContainerCommand[] {
  return readManifests(join(DEPLOY_DIRECTORY, 'kubernetes'))
    .flatMap(({ spec }) => spec?.template?.spec.containers ?? [])
    .map(({ args, env = [] }) => ({ command: args, variables: env.map(({ name }) => name) }));
}

function variablesOf(command: Command): string[] {
  return [
    ...command.options.flatMap(({ envVar }) => envVar ?? []),
    ...command.commands.flatMap((each) => variablesOf(each)),
  ];
}
