import { setTimeout as sleep } from 'node:timers/promises';
import { createAuthority } from '../../../../src/lib/x509/issue-certificate.ts';
import type { Authority } from '../authority.ts';
import type { FaultContext, FaultKind, ActiveFault } from './fault-context.ts';

/** Longer than nodes and clients need to notice changed files. */
const NOTICE_MS = 4_000;

/** Gives all nodes new certificates while they run. */
const newCertificates: FaultKind = {
  name: 'new-certificates',
  scope: 'network',
  lastsMs: [0, 0],
  strike: ({ authority, cluster }) => {
    if (authority === undefined) return undefined;
    authority.renewAll();
    return struck(cluster.ids, 'new certificates', () => undefined);
  },
};

/** Rotates the CA, following the steps of the manual. No other fault may hide one of those steps. */
const newAuthority: FaultKind = {
  name: 'new-authority',
  scope: 'all',
  lastsMs: [0, 0],
  strike: ({ authority, cluster }) => {
    if (authority === undefined) return undefined;
    return struck(cluster.ids, 'a new CA', () => replaceAuthority(authority));
  },
};

/** Only for nodes that use TLS. */
export const CERTIFICATE_FAULTS: readonly FaultKind[] = [newCertificates, newAuthority];

async function replaceAuthority(authority: Authority): Promise<void> {
  const [before, next] = [authority.current, createAuthority({ name: 'nemesis' })];
  authority.trust([before, next]);
  await sleep(NOTICE_MS);
  authority.renewAll(next);
  await sleep(NOTICE_MS);
  authority.trust([next]);
  await sleep(NOTICE_MS);
}

function struck(
  nodes: FaultContext['cluster']['ids'],
  description: string,
  heal: () => Promise<void> | undefined,
): ActiveFault {
  return { description, nodes, heal, fired: () => 1 };
}
