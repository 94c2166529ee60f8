/** The manual's steps with kubectl, the API server and the controllers. There is no kubelet: the test marks pods as ready. */

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shell } from '../../../support/shell.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import { createCertificates } from '../deploy/manifests.ts';
import { ControlPlane } from './control-plane.ts';
import { KvorumStore } from './kvorum-store.ts';

interface Resource {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly object[];
  };
  readonly spec: { readonly containers: readonly [{ readonly image: string }] };
  readonly status: { readonly phase: string };
}

const API = '/api/v1/namespaces/default';
const MANUAL = readFileSync(join(ROOT, 'src/docs/operations/kubernetes.md'), 'utf8');
const APPLY = 'kubectl apply --kustomize cluster/deploy/kubernetes';
const READY = {
  status: {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: '2020-01-01T00:00:00Z' }],
  },
};

/** A copy of the manifests, and the control plane to which they are applied. */
class Deployment {
  readonly directory: string;
  readonly #plane: ControlPlane;

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    this.directory = join(plane.directory, 'deploy');
    cpSync(join(ROOT, 'cluster/deploy'), this.directory, { recursive: true });
  }

  run(command: string): Promise<string> {
    const { directory } = this.#plane;
    const words = command
      .split(' ')
      .slice(1)
      .map((word) => word.replace('cluster/deploy', this.directory));
    return shell('kubectl', `--kubeconfig=${directory}/login`, `--cache-dir=${directory}/cache`, ...words);
  }

  /** Runs a command of the manual. */
  async follow(command: string): Promise<void> {
    expect(MANUAL).toContain(command);
    await this.run(command);
  }

  edit(file: string, old: string | RegExp, text: string): void {
    const path = join(this.directory, 'kubernetes', file);
    expect(readFileSync(path, 'utf8')).toMatch(old);
    writeFileSync(path, readFileSync(path, 'utf8').replace(old, text));
  }

  /** Applies a number of nodes and an image tag. Returns the fewest nodes that were ready during the rollout. */
  async rollOut(count: number, tag: string): Promise<number> {
    this.edit('kustomization.yaml', /count: \d+/, `count: ${count}`);
    this.edit('kustomization.yaml', /newTag: .*/, `newTag: ${tag}`);
    await this.follow(APPLY);
    let fewest = Infinity;
    await until({ what: `${count} pods of ${tag}`, timeoutMs: 240_000 }, async () => {
      const pods = await this.list('pods?labelSelector=app.kubernetes.io/name=kvorum-node');
      const ready = pods.filter(
        ({ status, metadata }) => status.phase === 'Running' && metadata.deletionTimestamp === undefined,
      );
      fewest = Math.min(fewest, ready.length);
      const next = pods.find((pod) => !ready.includes(pod));
      if (next !== undefined)
        await this.#plane.ask('PATCH', `${API}/pods/${next.metadata.name}/status`, READY);
      return (
        next === undefined &&
        pods.length === count &&
        pods.every(({ spec }) => spec.containers[0].image === `kvorum:${tag}`)
      );
    });
    return fewest;
  }

  /** Returns the IDs of the claims that are not being deleted, and have no owner with which they would be. */
  async claims(): Promise<readonly string[]> {
    return (await this.list('persistentvolumeclaims')).flatMap(
      ({ metadata: { uid, deletionTimestamp, ownerReferences } }) =>
        (deletionTimestamp ?? ownerReferences) === undefined ? [uid] : [],
    );
  }

  async list(path: string): Promise<readonly Resource[]> {
    return ((await this.#plane.ask('GET', `${API}/${path}`)).body as { items: Resource[] }).items;
  }
}

test('scaling and upgrading keep every claim, and stop no majority unasked', async () => {
  await using store = await KvorumStore.start();
  await using plane = await ControlPlane.start(store.urls, { controllers: true });
  const site = new Deployment(plane);
  await createCertificates(join(site.directory, 'kubernetes'));
  // The StatefulSet begins with the policy of earlier releases, which the present manifests must replace.
  site.edit('nodes.yaml', 'whenScaled: Retain', 'whenScaled: Delete');
  await site.rollOut(3, 'old');
  const first = await site.claims();
  site.edit('nodes.yaml', 'whenScaled: Delete', 'whenScaled: Retain');

  expect(await site.rollOut(5, 'old')).toBe(3);
  const claims = await site.claims();
  expect([claims.length, claims.slice(0, 3)]).toEqual([5, first]);
  expect(await site.rollOut(5, 'new')).toBe(4);
  await site.rollOut(0, 'new');
  expect(await site.claims()).toEqual(claims);

  site.edit('kustomization.yaml', 'shop.yaml', 'shop.yaml, maintenance.yaml');
  await site.follow(APPLY);
  await site.follow(
    'kubectl wait --for=delete pod --selector app.kubernetes.io/name=kvorum-node --timeout 5m',
  );
  expect(await site.list('pods?fieldSelector=metadata.name=kvorum-maintenance')).toMatchObject([
    { spec: { containers: [{ image: 'kvorum:new' }] } },
  ]);
  await site.follow('kubectl delete pod kvorum-maintenance');
  site.edit('kustomization.yaml', ', maintenance.yaml', '');

  await site.rollOut(5, 'new');
  expect(await site.rollOut(3, 'new')).toBe(3);
  expect(await site.claims()).toEqual(claims);
  await site.follow('kubectl delete pvc data-kvorum-3 data-kvorum-4');
  expect(await site.claims()).toEqual(first);
});
