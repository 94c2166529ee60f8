#!/usr/bin/env node
/** Starts the `kvorum` command. */
import { fileURLToPath } from 'node:url';
import { runQuickly } from './run-quickly.ts';

if (!runQuickly(fileURLToPath(import.meta.url))) {
  process.getBuiltinModule('node:module').enableCompileCache();
  const { runProgram } = await import('./program.ts');
  await runProgram();
}
