import type { Command } from 'commander';
import { addConsulImportCommand } from './import.ts';
import { addConsulStartCommand } from './start.ts';

/** Adds `kvorum consul`, which lets Consul tools use the cluster. */
export function addConsulCommand(program: Command): void {
  const consul = program.command('consul').description("Serve Consul's HTTP API and DNS on this host");
  addConsulStartCommand(consul);
  addConsulImportCommand(consul);
}
