/** The exports, commands and exit statuses of the last release still exist, or the changelog names them. */

import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { API, type Checker, type Symbol as TypeScriptSymbol, SymbolFlags, type Type } from 'typescript/async';
import { expect, test } from 'vitest';
import type { BuiltCommit } from '../../../../bench/targets/built-commit.ts';
import { EXIT_STATUS } from '../../../../cli/output/exit-status.ts';
import { createProgram } from '../../../../cli/program.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import type { ErrorCode } from '../../../../src/lib/base/errors.ts';
import { exitCode } from '../../../../src/node/stop-reason.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { currentChanges } from '../current-changes.ts';
import { lostFeatures, recordOnRequest, rootOf, type Surface } from './recorded-surface.ts';

const ROOT = resolve(import.meta.dirname, '../../../..');

type CreateProgram = (word: string) => Promise<Command>;
type Statuses = Readonly<Record<string, number>>;

/** What this release has removed on purpose. Empty these lists with each release. */
const REMOVED_EXPORTS: readonly string[] = [];
const REMOVED_COMMANDS: readonly string[] = [];
const REMOVED_CODES: readonly string[] = [];

test('every released export remains, with its members', async () => {
  await recordOnRequest('exports', async (build) => exportsOf(await compiled(build)));
  expect(lostFeatures('exports', await exportsOf(ROOT))).toEqual(REMOVED_EXPORTS);
});

test('every released command remains, with its aliases, arguments and flags', async () => {
  await recordOnRequest('commands', async (build) => commandsOf(await programOf(await compiled(build))));
  expect(lostFeatures('commands', await commandsOf(createProgram))).toEqual(REMOVED_COMMANDS);
});

test('the changelog names each removal', () => {
  const names = [...REMOVED_EXPORTS, ...REMOVED_COMMANDS, ...REMOVED_CODES].map(
    (each) => /[\w-]+(?=[=']?$)/.exec(each)?.[0] ?? each,
  );
  const words = new Set(currentChanges().match(/[\w-]+/g));
  expect(names.filter((name) => !words.has(name))).toEqual([]);
});

test('every released error code keeps its exit status', async () => {
  await recordOnRequest('exit-statuses', async (build) => {
    const root = await compiled(build);
    const module = (await import(join(root, 'dist/cli/output/exit-status.js'))) as { EXIT_STATUS: Statuses };
    const node = (await import(join(root, 'dist/src/node/stop-reason.js'))) as { exitCode: typeof exitCode };
    return codesByStatus(module.EXIT_STATUS, node.exitCode);
  });
  expect(lostFeatures('exit-statuses', codesByStatus(EXIT_STATUS, exitCode))).toEqual(REMOVED_CODES);
});

function codesByStatus(statuses: Statuses, statusOfNode: typeof exitCode): Surface {
  const codes: Record<string, string[]> = {};
  for (const [code, status] of Object.entries(statuses)) {
    (codes[`command exits with ${status}`] ??= []).push(code);
    (codes[`node exits with ${statusOfNode(code as ErrorCode)}`] ??= []).push(code);
  }
  return codes;
}

/** Asks the compiler what each entry point exports, so that inherited members and aliases count. */
async function exportsOf(root: string): Promise<Surface> {
  const entries = entryPointsOf(root);
  const config = join(temporaryDirectory(), 'tsconfig.json');
  const compilerOptions = { module: 'nodenext', lib: ['esnext'], strict: true, types: [] };
  writeFileSync(config, JSON.stringify({ compilerOptions, files: entries.map(({ file }) => file) }));
  const api = new API({ cwd: root });
  try {
    const snapshot = await api.createSnapshot({ openProjects: [config] });
    const { checker, program } = present(snapshot.getConfiguredProject(config), 'the project opens');
    const surface: Record<string, readonly string[]> = {};
    const add = async (entry: string, exported: TypeScriptSymbol): Promise<void> => {
      const symbol = exported.flags & SymbolFlags.Alias ? await checker.getAliasedSymbol(exported) : exported;
      const types = {
        type: symbol.flags & SymbolFlags.Type ? await checker.getDeclaredTypeOfSymbol(symbol) : undefined,
        value: symbol.flags & SymbolFlags.Value ? await checker.getTypeOfSymbol(symbol) : undefined,
      };
      for (const [kind, type] of Object.entries(types)) {
        if (type === undefined) continue;
        surface[`${entry} ${kind} ${exported.name}`] = ['(exported)', ...(await membersOf(checker, type))];
      }
    };
    for (const { name, file } of entries) {
      const source = present(await program.getSourceFile(file), `${file} is built`);
      const module = present(await checker.getSymbolAtLocation(source), `${file} is a module`);
      await Promise.all((await checker.getExportsOfModule(module)).map((exported) => add(name, exported)));
    }
    return surface;
  } finally {
    await api.close();
  }
}

/** Returns the names of a type's members. For a union, these are the members and string literals of all its types. */
async function membersOf(checker: Checker, type: Type): Promise<readonly string[]> {
  if (type.isStringLiteralType()) return [`'${encodeURIComponent(type.value)}'`];
  if (type.isUnionType())
    return (await Promise.all((await type.getTypes()).map((each) => membersOf(checker, each)))).flat();
  if (!type.isObjectType() && !type.isIntersectionType()) return [];
  // Members that the language or Node declares, such as those of arrays, are left out.
  return (await checker.getPropertiesOfType(type))
    .filter(({ declarations }) => !declarations.some(({ path }) => path.includes('/node_modules/')))
    .map(({ name }) => name.replace(/^__@(\w+)@\d+$/, '[$1]'))
    .filter((name) => !name.includes('#') && name !== 'prototype');
}

function entryPointsOf(root: string): readonly { readonly name: string; readonly file: string }[] {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, { readonly types?: string }>>;
  };
  return Object.entries(exports).flatMap(([path, { types }]) =>
    types === undefined ? [] : { name: join('kvorum', path), file: join(root, types) },
  );
}

/** Loads each command as the CLI does, because the program for the help page lacks some subcommands. */
async function commandsOf(create: CreateProgram): Promise<Surface> {
  const surface: Record<string, readonly string[]> = {};
  const add = (command: Command, parent: string): void => {
    const path = `${parent} ${command.name()}`;
    for (const alias of command.aliases())
      surface[`${parent} ${alias}`] = ['(command)', ...inputsOf(command)];
    surface[path] = ['(command)', ...inputsOf(command)];
    for (const each of command.commands) add(each, path);
  };
  const program = await create('');
  surface['kvorum'] = inputsOf(program);
  for (const listed of program.commands) {
    const { commands } = await create(listed.name());
    add(commands.find((each) => each.name() === listed.name()) ?? listed, 'kvorum');
  }
  return surface;
}

/** Describes what a command accepts. `=` marks a flag with a value, and `arguments:2` a permitted number of arguments. */
function inputsOf(command: Command): readonly string[] {
  const { options, registeredArguments: operands, commands } = command;
  // Commander has no public way to find the default subcommand, which receives the inputs of its parent.
  const fallback = commands.find((each) => each.name() === Reflect.get(command, '_defaultCommandName'));
  if (fallback !== undefined) return inputsOf(fallback);
  const least = operands.filter(({ required }) => required).length;
  const most = operands.at(-1)?.variadic === true ? Infinity : operands.length;
  const counts = [0, 1, 2, 3, 4, 5].filter((count) => count >= least && count <= most);
  const flags = options.flatMap(({ long, short, required, optional, envVar, argChoices = [] }) => [
    ...[long, short].flatMap((name) => {
      if (name === undefined) return [];
      if (optional) return [name, `${name}=`];
      return required ? `${name}=` : name;
    }),
    ...argChoices.map((choice) => `${long}=${choice}`),
    ...(envVar === undefined ? [] : [`$${envVar}`]),
  ]);
  return [...counts.map((count) => `arguments:${count}`), ...flags];
}

async function programOf(root: string): Promise<CreateProgram> {
  return ((await import(join(root, 'dist/cli/program.js'))) as { createProgram: CreateProgram })
    .createProgram;
}

/** Adds modules and declaration files to the build of a release, which has only what is needed to run it. Returns its directory. */
async function compiled(build: BuiltCommit): Promise<string> {
  const root = rootOf(build);
  if (entryPointsOf(root).every(({ file }) => existsSync(file))) return root;
  const config = join(root, 'tsconfig.surface.json');
  const files = entryPointsOf(root).map(({ file }) => file.replace(/\/dist(\/src\/.*)\.d\.ts$/, '$1.ts'));
  const compilerOptions = {
    noEmit: false,
    noCheck: true,
    sourceMap: false,
    incremental: false,
    tsBuildInfoFile: null,
  };
  writeFileSync(
    config,
    JSON.stringify({ extends: './tsconfig.json', compilerOptions, include: [...files, 'cli/kvorum.ts'] }),
  );
  await promisify(execFile)(process.execPath, [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', config]);
  return root;
}
