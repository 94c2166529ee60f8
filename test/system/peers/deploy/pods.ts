import { execFile } from 'node:child_process';
import { chmodSync, chownSync, copyFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { present } from '../../../../src/lib/base/assert.ts';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import type { SiteNetwork } from '../site/site-network.ts';
import { Container, makeVolume } from './container.ts';
import type { Image } from './image.ts';
import { type Manifest, type PodSpec, type ProbeSpec, type SecretSpec, variablesOf } from './manifests.ts';
import type { Names } from './names.ts';

const NAMESPACE = 'default';
/** Delay before a new pod's name resolves. Until then, the name of a pod that moved still resolves to its old address. */
const DNS_DELAY_MS = 1_000;
/** Generous, since a busy host slows the nodes down and that must not fail the tests. */
const READY_TIMEOUT_MS = 240_000;
const PROBE_INTERVAL_MS = 250;

interface Pod {
  readonly address: string;
  readonly namespace: string;
  readonly spec: PodSpec;
  readonly container: Container;
}

/** A StatefulSet or a Deployment, which creates pods. */
type OwnerSpec = NonNullable<Manifest['spec']> & { readonly template: { readonly spec: PodSpec } };

export interface PodsOptions {
  readonly image: Image;
  readonly network: SiteNetwork;
  readonly names: Names;
  readonly directory: string;
  /** Environment variables by which the test finds all processes. */
  readonly marks: Readonly<Record<string, string>>;
  readonly manifests: readonly Manifest[];
  readonly family: 'IPv4' | 'IPv6';
}

/** Runs the pods of manifests as Kubernetes does: with probes, volumes, and delayed DNS updates. */
export class Pods {
  readonly #options: PodsOptions;
  readonly #pods = new Map<string, Pod>();
  /** Network namespace from which probes and callers connect. */
  #outside = '';
  #addresses = 0;

  constructor(options: PodsOptions) {
    this.#options = options;
  }

  /** Starts the pods of these workloads together. */
  async apply(owners: readonly string[]): Promise<void> {
    this.#outside = await this.#options.network.connect(this.#nextAddress());
    for (const owner of owners) {
      for (let at = 0; at < this.#specOf(owner).replicas; at++) await this.start(`${owner}-${at}`);
    }
  }

  /** Starts a pod at a new address, with the volume of any earlier pod of this name. */
  async start(name: string, spec: PodSpec = this.#specOf(name).template.spec): Promise<void> {
    const { network, image, names, directory, marks } = this.#options;
    const [{ args, securityContext }] = spec.containers;
    const address = this.#nextAddress();
    const namespace = await network.connect(address);
    const fields = { 'metadata.name': name, 'metadata.namespace': NAMESPACE };
    const container = new Container(image, {
      name,
      user: `${spec.securityContext.runAsUser}:${spec.securityContext.runAsGroup}`,
      namespace,
      names: names.file,
      files: join(directory, namespace),
      command: args,
      marks,
      environment: variablesOf(spec.containers[0], fields),
      volumes: this.#volumesOf(name, namespace, spec),
      isReadOnly: securityContext.readOnlyRootFilesystem,
    });
    this.#pods.set(name, { address, namespace, spec, container });
    void sleep(DNS_DELAY_MS).then(() => this.#publish());
  }

  /** Stops a pod gracefully, as `kubectl delete pod` does. Returns its exit status; undefined if it had to be killed. */
  async stop(name: string): Promise<number | null | undefined> {
    const { container, spec, namespace } = this.pod(name);
    const status = await container.stop(spec.terminationGracePeriodSeconds * 1_000);
    await this.#options.network.goDown(namespace);
    return status;
  }

  /** Simulates the loss of a pod's host: nothing closes its connections. */
  async lose(name: string): Promise<void> {
    const { container, namespace } = this.pod(name);
    await this.#options.network.goDown(namespace);
    container.kill();
    await container.ended;
  }

  /** Deletes the volume that the next pod of this name would get. */
  deleteVolume(name: string): void {
    rmSync(this.#claim(`data-${name}`), { recursive: true });
  }

  pod(name: string): Pod {
    return present(this.#pods.get(name), `there is a pod ${name}`);
  }

  /** Waits until the named pods, by default all pods, pass their readiness probes. */
  async ready(names: readonly string[] = [...this.#pods.keys()]): Promise<void> {
    for (const name of names) {
      const { container, spec } = this.pod(name);
      const deadlineMs = performance.now() + READY_TIMEOUT_MS;
      while (!(await this.passes(name, spec.containers[0].readinessProbe))) {
        if (!container.isRunning || performance.now() > deadlineMs)
          throw new Error(`${name} is not ready:\n${container.output.slice(-2_000)}`);
        await sleep(PROBE_INTERVAL_MS);
      }
    }
  }

  /** Runs a probe as the kubelet does, and returns whether it passes. */
  async passes(name: string, { httpGet }: ProbeSpec): Promise<boolean> {
    const { address, spec } = this.pod(name);
    const { path, port, scheme = 'HTTP' } = httpGet;
    const portSpec = spec.containers[0].ports.find((each) => each.name === port);
    const { containerPort } = present(portSpec, `there is a port ${port}`);
    const url = `${scheme.toLowerCase()}://${formatHostPort(address, containerPort)}${path}`;
    return (await this.call(url)).startsWith('2');
  }

  /** Runs a command in a pod, as `kubectl exec` does, and returns its output. */
  run(name: string, command: string, ...words: readonly string[]): Promise<string> {
    return this.pod(name).container.run([...command.split(' '), ...words]);
  }

  /** Sends a request from outside all pods. Returns the response's status and body, or 0 if there is no response. */
  async call(url: string): Promise<string> {
    const curl = [
      'curl',
      '--silent',
      '--insecure',
      '--max-time',
      '5',
      '--write-out',
      '%{stderr}%{http_code} ',
    ];
    const request = promisify(execFile)('ip', ['netns', 'exec', this.#outside, ...curl, url]);
    return request.then(
      ({ stdout, stderr }) => `${stderr}${stdout}`,
      () => '0',
    );
  }

  async kill(): Promise<void> {
    const containers = [...this.#pods.values()].map(({ container }) => container);
    for (const each of containers) each.kill();
    await Promise.all(containers.map((each) => each.ended));
  }

  #nextAddress(): string {
    return `${this.#options.family === 'IPv4' ? '10.0.0.' : 'fd12::'}${++this.#addresses}`;
  }

  #specOf(name: string): OwnerSpec {
    const owner = name.replace(/-\d+$/, '');
    const found = this.#options.manifests.find(
      ({ spec, metadata }) => spec?.template !== undefined && metadata.name === owner,
    );
    return present(found?.spec as OwnerSpec | undefined, `the manifests have ${owner}`);
  }

  #claim(name: string): string {
    return join(this.#options.directory, 'claims', name);
  }

  #volumesOf(name: string, namespace: string, spec: PodSpec): Readonly<Record<string, string>> {
    const { containers, volumes = [], securityContext } = spec;
    const pathOf = (volume: string): string => {
      const own = volumes.find((each) => each.name === volume);
      // A volume that the pod does not list comes from a claim template.
      const claim = own === undefined ? `${volume}-${name}` : own.persistentVolumeClaim?.claimName;
      const path =
        claim !== undefined ? this.#claim(claim) : join(this.#options.directory, `${namespace}-${volume}`);
      makeVolume(path, securityContext.fsGroup);
      const secret = own?.secret;
      if (secret !== undefined) this.#fill(path, secret, securityContext.fsGroup);
      return path;
    };
    return Object.fromEntries(
      containers[0].volumeMounts.map((mount) => [mount.mountPath, pathOf(mount.name)]),
    );
  }

  #fill(path: string, { secretName, defaultMode = 0o644 }: SecretSpec, group: number): void {
    const found = this.#options.manifests.find(
      ({ kind, metadata }) => kind === 'Secret' && metadata.name === secretName,
    );
    for (const file of present(found?.files, `there is a secret ${secretName}`)) {
      const target = join(path, basename(file));
      copyFileSync(file, target);
      chownSync(target, 0, group);
      chmodSync(target, defaultMode);
    }
  }

  /** The headless service gives each node its own name, plus one name for all nodes. */
  #publish(): void {
    const nodes = [...this.#pods].filter(([name]) => /^kvorum-\d+$/.test(name));
    for (const [name, { address }] of nodes)
      this.#options.names.set(`${name}.kvorum.${NAMESPACE}.svc`, [address]);
    this.#options.names.set(
      'kvorum',
      nodes.map(([, { address }]) => address),
    );
  }
}
