/**
 * Entry point for the key-value commands (`get`, `put`, …) and their core dependencies.
 * `cluster/build/bundle.mjs` bundles them into one file that loads quickly.
 */
export { Client } from '../src/client/client.ts';
export { addGetCommand } from './commands/keys/get.ts';
export { addPutCommand } from './commands/keys/put.ts';
export { runProgram } from './program.ts';
