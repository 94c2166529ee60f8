#!/usr/bin/env node
/** Starts the `kvorum` command that npm installs. It is built as CommonJS, which Node starts faster than an ES module. */
import { exitOnOutdatedNodeJs } from './output/exit-on-outdated-node-js.ts';
import { runQuickly } from './run-quickly.ts';

exitOnOutdatedNodeJs();
if (!runQuickly(__filename)) void import('./kvorum.ts');
