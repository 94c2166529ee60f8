import { resolve } from 'node:path';
import type { TlsOptions } from '../../client/access/access-options.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { resolvePemFile } from '../../lib/tls/pem-file.ts';
import {
  type IssuedNodeCertificate,
  storedTlsSettings,
  storeNodeCertificate,
} from '../../node/tls/issued-node-certificate.ts';
import type { TlsSettings } from '../../node/tls/tls-settings.ts';
import type { LaunchOptions } from './launch-options.ts';

type NodeTlsOptions = Pick<
  LaunchOptions,
  'dir' | 'clusterId' | 'join' | 'tls' | 'tlsCa' | 'tlsCert' | 'tlsKey' | 'caKey'
>;

/** Advice for a node that cannot join the cluster with its current certificates and permissions. */
export const TOKEN_ADVICE =
  'Get a token with `npx kvorum member invite`, and pass its file with --token-file.';
const FILES_ADVICE =
  'Create the files with `npx kvorum cert`. A node with --tls-ca and --ca-key issues its own certificate.';
/** Placeholder id in the certificate of a node that has no id yet. No cluster assigns this id to a node. */
const PLACEHOLDER_NODE_ID: NodeId = 2_000_000_000;

/**
 * Returns the node's TLS configuration, from the files given in the options or else from the certificate in its data
 * directory. Returns undefined if the node does not use TLS.
 *
 * @throws StoreError CONFIG_INVALID if the CA, the certificate or the key is missing
 */
export function tlsFrom(options: NodeTlsOptions): TlsSettings | undefined {
  const { tlsCa, tlsCert, tlsKey, tls, caKey } = options;
  const own = storedCertificateFiles(options);
  const files = { ca: tlsCa ?? own?.ca, cert: tlsCert ?? own?.cert, key: tlsKey ?? own?.key };
  const { ca, cert, key } = files;
  if (ca !== undefined && cert !== undefined && key !== undefined) {
    return {
      ca: resolvePemFile(ca),
      cert: resolvePemFile(cert),
      key: resolvePemFile(key),
      mode: tls ?? 'require',
      ...(own !== undefined && { renews: true }),
      ...(caKey !== undefined && { caKey: resolvePemFile(caKey) }),
    };
  }
  if ([tlsCa, tlsCert, tlsKey, tls, caKey].every((each) => each === undefined)) return undefined;
  const missing = Object.entries(files).flatMap(([name, file]) =>
    file === undefined ? [`--tls-${name}`] : [],
  );
  throw new StoreError('CONFIG_INVALID', `TLS also needs ${missing.join(' and ')}`, {
    advice: options.join === undefined ? FILES_ADVICE : TOKEN_ADVICE,
  });
}

/**
 * Returns the TLS credentials with which a new node connects to its cluster; undefined without TLS. A node that has the
 * CA key issues itself a certificate for this connection, so it needs no join token.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function accessAsNode(options: NodeTlsOptions): Promise<TlsOptions | undefined> {
  const { tlsCa, caKey, clusterId } = options;
  if (!issuesOwnCertificate(options) || tlsCa === undefined || caKey === undefined)
    return clientTlsOf(tlsFrom(options));
  if (clusterId === undefined)
    throw new StoreError('CONFIG_INVALID', 'a node that joins with the CA key also needs --cluster-id');
  const { ca, certificate, key } = await signNodeCertificate(
    { tlsCa, caKey, clusterId },
    PLACEHOLDER_NODE_ID,
  );
  return { ca, cert: certificate, key };
}

/** Returns the part of a node's TLS settings that a client uses. */
export function clientTlsOf(settings: TlsSettings | undefined): TlsOptions | undefined {
  return settings && { ca: settings.ca, cert: settings.cert, key: settings.key };
}

/** Whether the node issues its own certificate with the CA key. */
export function issuesOwnCertificate({ tlsCa, caKey, tlsCert, tlsKey }: NodeTlsOptions): boolean {
  return caKey !== undefined && tlsCa !== undefined && (tlsCert ?? tlsKey) === undefined;
}

/**
 * Issues the first certificate of a node that has the CA key, unless `--tls-cert` or `--tls-key` is given.
 *
 * @throws StoreError CONFIG_INVALID, DISK_FULL, DISK_FAILED
 */
export async function ensureNodeCertificate(
  options: LaunchOptions,
  {
    id,
    clusterId,
    address,
  }: { readonly id: NodeId; readonly clusterId: string; readonly address: string | undefined },
): Promise<void> {
  const { caKey, tlsCa, dir } = options;
  if (caKey === undefined || tlsCa === undefined || !issuesOwnCertificate(options)) return;
  if (storedTlsSettings(resolve(dir)) === undefined)
    await storeNodeCertificate(dir, await signNodeCertificate({ tlsCa, caKey, clusterId, address }, id));
}

interface NodeSigningOptions {
  readonly tlsCa: string;
  readonly caKey: string;
  readonly clusterId: string;
  /** The node's advertised `host:port`, if known. */
  readonly address?: string | undefined;
}

/**
 * Generates a key and signs a certificate for it with the CA key.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function signNodeCertificate(
  { tlsCa, caKey, clusterId, address }: NodeSigningOptions,
  id: NodeId,
): Promise<IssuedNodeCertificate> {
  const { createKey } = await import('../../lib/tls/create-key.ts');
  const { readCertificates } = await import('../../lib/tls/read-pem.ts');
  const { nameOf, readPemFile } = await import('../../lib/tls/pem-file.ts');
  const { Signer } = await import('../../node/certificates/signer.ts');
  const authorities = readCertificates(readPemFile(tlsCa, { what: 'The CA' }), nameOf(tlsCa) ?? 'The CA');
  const signer = new Signer({ caKey, clusterId, authorities: () => authorities });
  const { publicKey, key } = createKey();
  return { ca: authorities.join(''), certificate: await signer.sign(id, publicKey, address), key };
}

/**
 * Returns the paths of the cluster-signed certificate in the data directory, unless `--tls-cert` or `--tls-key` is given.
 */
function storedCertificateFiles({
  tlsCert,
  tlsKey,
  dir,
}: NodeTlsOptions): ReturnType<typeof storedTlsSettings> {
  return (tlsCert ?? tlsKey) === undefined ? storedTlsSettings(resolve(dir)) : undefined;
}
