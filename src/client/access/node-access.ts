import { StoreError } from '../../lib/base/errors.ts';
import { invalidConfig, readFields } from '../../lib/base/read-fields.ts';
import { describeType } from '../../lib/base/require-argument.ts';
import { cleanSecret, cleanEnvironmentValue, variableOf } from '../../lib/text/clean-environment-value.ts';
import { nameOf } from '../../lib/tls/pem-file.ts';
import { ReloadingTls } from '../../lib/tls/reloading-tls.ts';
import type { AccessOptions, TlsOptions } from './access-options.ts';
import {
  changingToken,
  type Credentials,
  fileToken,
  fixedToken,
  NO_CREDENTIALS,
  onBehalfOf,
} from './credentials.ts';
import { keyVariable } from './key-variable.ts';
import { Login } from './login.ts';

/** Certificates and credentials of a client. */
export interface NodeAccess {
  /** Undefined if the client uses no TLS. */
  readonly tls: ReloadingTls | undefined;
  readonly credentials: Credentials;
}

/** Access for nodes that require neither a certificate nor a login. */
export const OPEN_ACCESS: NodeAccess = { tls: undefined, credentials: NO_CREDENTIALS };

/**
 * Loads the certificates and token given by the options or the environment.
 *
 * @param isSecure - whether the endpoints require TLS
 * @throws StoreError CONFIG_INVALID
 */
export function openAccess(options: AccessOptions, isSecure: boolean): NodeAccess {
  const own = credentialsOf(options);
  const credentials = options.onBehalfOf === undefined ? own : onBehalfOf(options.onBehalfOf, own);
  return { tls: followTls(options.tls ?? tlsOfEnvironment(), isSecure), credentials };
}

/** Stops watching the certificate files. */
export function closeAccess({ tls }: NodeAccess): void {
  tls?.close();
}

function followTls(tls: boolean | TlsOptions | undefined, isSecure: boolean): ReloadingTls | undefined {
  if (tls === undefined ? !isSecure : tls === false) {
    if (isSecure) throw invalid('the endpoints require TLS (https:// or wss://), but `tls` is false');
    return undefined;
  }
  const { ca, cert, key } = readFields(typeof tls === 'boolean' ? undefined : tls, {
    call: 'connect()',
    argument: 'tls',
    known: { ca: true, cert: true, key: true },
    fail: invalidConfig,
  });
  const files = { ca: fileOf(ca, 'ca'), cert: fileOf(cert, 'cert'), key: fileOf(key, 'key') };
  return new ReloadingTls(files, { onFault: (message) => process.emitWarning(message, 'KvorumWarning') });
}

/** Validates and returns a file path or PEM content. */
function fileOf(pathOrPem: string | Uint8Array | undefined, name: string): string | Uint8Array | undefined {
  if (typeof pathOrPem !== 'string' || nameOf(pathOrPem) === undefined) return pathOrPem;
  // The error omits the value, which may be a private key whose PEM header line is missing.
  if (pathOrPem === '' || pathOrPem.includes('\n'))
    throw invalid(`tls.${name} is neither the path of a file nor its content in PEM format`);
  return pathOrPem;
}

function tlsOfEnvironment(): TlsOptions | undefined {
  const [ca, cert, key] = ['KVORUM_CA', 'KVORUM_CERT', keyVariable(process.env)].map((name) =>
    cleanEnvironmentValue(variableOf(process.env, name)),
  );
  return ca === undefined && cert === undefined && key === undefined ? undefined : { ca, cert, key };
}

function credentialsOf({
  token,
  currentToken,
  tokenFile,
  user,
  password,
  anonymous,
}: AccessOptions): Credentials {
  if (anonymous === true) return NO_CREDENTIALS;
  if (currentToken !== undefined) return changingToken(currentToken, token);
  const given = [token, tokenFile, user ?? password].filter((each) => each !== undefined);
  if (given.length > 1) throw invalid('specify only one of `token`, `tokenFile`, and `user` with `password`');
  for (const [name, value = ''] of Object.entries({ token, tokenFile }))
    if (typeof value !== 'string') throw invalid(`\`${name}\` must be a string, not ${describeType(value)}`);
  if (token !== undefined) return fixedToken(token, 'token');
  if (tokenFile !== undefined) return fileToken(tokenFile);
  if (user !== undefined && password !== undefined) return new Login(user, password);
  if (given.length > 0) throw invalid('`user` and `password` must be used together');
  const fromEnvironment = cleanSecret(variableOf(process.env, 'KVORUM_TOKEN') ?? '');
  if (fromEnvironment !== '') return fixedToken(fromEnvironment, 'KVORUM_TOKEN');
  const file = cleanEnvironmentValue(variableOf(process.env, 'KVORUM_TOKEN_FILE'));
  return file === undefined ? NO_CREDENTIALS : fileToken(file);
}

function invalid(message: string): StoreError {
  return new StoreError('CONFIG_INVALID', message);
}
