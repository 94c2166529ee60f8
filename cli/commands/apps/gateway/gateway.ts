import type { Command } from 'commander';
import { addExportCommand } from './export.ts';
import { addRotateKeysCommand } from './rotate-keys.ts';
import { addSettingsCommands } from './settings-commands.ts';
import { addGatewayStartCommand } from './start.ts';
import { addGatewayTopCommand } from './top.ts';

/** Adds `kvorum gateway`, the reverse proxy that serves all services at one address, and its configuration commands. */
export function addGatewayCommand(program: Command): void {
  const gateway = program.command('gateway').description('Serve all services at one address');
  addGatewayStartCommand(gateway);
  addGatewayTopCommand(gateway);
  addSettingsCommands(gateway);
  addExportCommand(gateway);
  addRotateKeysCommand(gateway);
}
