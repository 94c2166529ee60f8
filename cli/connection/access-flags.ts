import { type Command, Option } from 'commander';
import type { AccessOptions } from '../../src/client/access/access-options.ts';
import { keyVariable } from '../../src/client/access/key-variable.ts';
import { findProjectCluster, type ProjectCluster } from '../../src/client/development-endpoints.ts';
import { context } from '../context.ts';
import { CONNECTION_GROUP } from '../output/help-page.ts';
import { findLogin, type SavedLogin } from './saved-logins.ts';

/** TLS and token flags with which a command and the nodes authenticate each other. */
export interface AccessFlags {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly tokenFile?: string;
  /** The login that `kvorum login` saved for this cluster. */
  readonly login?: SavedLogin;
  /** The project's local cluster, unless a flag, a variable or a login has selected the endpoints. */
  readonly project?: ProjectCluster;
}

/** Adds `--ca`, `--cert`, `--key` and `--token-file`. Without them, a command uses the login saved by `kvorum login`. */
export function addAccessFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--ca <file>', 'CA that signed the certificates of the nodes')
        .env('KVORUM_CA')
        .helpGroup(CONNECTION_GROUP),
    )
    .addOption(
      new Option('--cert <file>', 'client certificate, if the nodes require one')
        .env('KVORUM_CERT')
        .helpGroup(CONNECTION_GROUP),
    )
    .addOption(
      new Option('--key <file>', 'private key of that certificate')
        .env(keyVariable(context().env))
        .helpGroup(CONNECTION_GROUP),
    )
    .addOption(
      new Option('--token-file <file>', 'file with a token, instead of a login')
        .env('KVORUM_TOKEN_FILE')
        .helpGroup(CONNECTION_GROUP),
    )
    .hook('preAction', (_, acting) => useLogin(acting));
}

/**
 * Applies the saved login for the given endpoints. If none are given, uses those of `kvorum dev` in this project,
 * or else the latest login and its endpoints.
 */
function useLogin(command: Command): void {
  const isDefault = command.getOptionValueSource('endpoints') === 'default';
  const project = isDefault ? findProjectCluster() : undefined;
  const local = project?.endpoints;
  if (local !== undefined) command.setOptionValueWithSource('endpoints', local, 'config');
  const isNamed = !isDefault || local !== undefined;
  const login = findLogin(isNamed ? String(command.getOptionValue('endpoints')) : undefined);
  if (isNamed || login === undefined) command.setOptionValue('project', project);
  if (login === undefined) return;
  command.setOptionValue('login', login);
  if (!isNamed) command.setOptionValue('endpoints', login.endpoints.join(','));
}

/** Converts the access flags to client options. */
export function accessOf({ ca, cert, key, tokenFile, login, project }: AccessFlags): AccessOptions {
  const isSecure = (ca ?? cert ?? key ?? login?.authorities) !== undefined;
  const known = login?.authorities?.join('') || undefined;
  const hasToken = (context().env['KVORUM_TOKEN'] ?? tokenFile) !== undefined;
  return {
    ...(isSecure && { tls: { ca: ca ?? known, cert, key } }),
    ...(project !== undefined && { project }),
    ...(tokenFile !== undefined && { tokenFile }),
    ...(!hasToken &&
      cert === undefined &&
      login !== undefined &&
      login.token !== '' && { token: login.token }),
  };
}
