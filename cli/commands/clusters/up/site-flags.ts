import { type Command, Option } from 'commander';
import { SITE_FILE } from '../../../../cluster/site/site-file.ts';

/** Flags of every command that reads a configuration file. */
export interface SiteFlags {
  readonly config: string;
  readonly host?: string;
}

export function addSiteFlags(command: Command): Command {
  return command
    .addOption(new Option('--config <file>', 'configuration file').env('KVORUM_CONFIG').default(SITE_FILE))
    .addOption(
      new Option('--host <host>', 'which host in the file to act as (default: this host)').env('KVORUM_HOST'),
    );
}
