import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import {
  createAuthority,
  issueCertificate,
  type KeyedCertificate,
} from '../../../src/lib/x509/issue-certificate.ts';

/** The CA of a cluster. It can issue new certificates to all nodes, and can itself be rotated. */
export class Authority {
  readonly #directory: string;
  readonly #clusterId: string;
  readonly #nodes = new Set<NodeId>();
  #current: KeyedCertificate = createAuthority({ name: 'nemesis' });

  constructor(directory: string, clusterId: string) {
    this.#directory = directory;
    this.#clusterId = clusterId;
    mkdirSync(directory, { recursive: true });
    this.trust([this.#current]);
  }

  /** File with the CAs that all nodes and clients trust. */
  get file(): string {
    return join(this.#directory, 'ca.pem');
  }

  get current(): KeyedCertificate {
    return this.#current;
  }

  /** Issues a node's first certificate, and returns the environment variables that name its files. */
  settingsOf(id: NodeId): Readonly<Record<string, string>> {
    if (!this.#nodes.has(id)) this.#certify(id);
    this.#nodes.add(id);
    return {
      KVORUM_TLS: 'accept',
      KVORUM_TLS_CA: this.file,
      KVORUM_TLS_CERT: this.#path(id, 'cert'),
      KVORUM_TLS_KEY: this.#path(id, 'key'),
    };
  }

  trust(authorities: readonly KeyedCertificate[]): void {
    replace(this.file, authorities.map(({ cert }) => cert).join(''));
  }

  /** Issues new certificates and keys to all nodes, signed by the given CA, which also signs from now on. */
  renewAll(authority: KeyedCertificate = this.#current): void {
    this.#current = authority;
    for (const id of this.#nodes) this.#certify(id);
  }

  #certify(nodeId: NodeId): void {
    const identity = { kind: 'member', clusterId: this.#clusterId, nodeId } as const;
    const { cert, key } = issueCertificate(this.#current, { identity });
    replace(this.#path(nodeId, 'cert'), cert);
    replace(this.#path(nodeId, 'key'), key);
  }

  #path(id: NodeId, part: string): string {
    return join(this.#directory, `${id}-${part}.pem`);
  }
}

/** Replaces a file atomically, because a node may start and read it at any time. */
function replace(file: string, text: string): void {
  writeFileSync(`${file}.part`, text);
  renameSync(`${file}.part`, file);
}
