import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { run } from '../../../cli/run-cli.ts';
import { codeBlocks } from '../../manual/pages.ts';

/** Kubernetes parses YAML 1.1, in which 0440 is octal. */
const YAML = { version: '1.1' } as const;

/** The parts of a pod spec that the tests implement. The types of `kubernetes-types` check the rest. */
export interface PodSpec {
  readonly terminationGracePeriodSeconds: number;
  readonly securityContext: {
    readonly runAsUser: number;
    readonly runAsGroup: number;
    readonly fsGroup: number;
  };
  readonly containers: readonly [ContainerSpec];
  readonly volumes?: readonly VolumeSpec[];
}

export interface ContainerSpec {
  readonly args?: readonly string[];
  readonly env?: readonly VariableSpec[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly securityContext: { readonly readOnlyRootFilesystem: boolean };
  readonly startupProbe?: ProbeSpec;
  readonly livenessProbe: ProbeSpec;
  readonly readinessProbe: ProbeSpec;
}

interface VariableSpec {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly optional?: boolean };
  };
}

export interface ProbeSpec {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme?: 'HTTP' | 'HTTPS' };
}

interface VolumeSpec {
  readonly name: string;
  readonly emptyDir?: object;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: SecretSpec;
}

export interface SecretSpec {
  readonly secretName: string;
  readonly defaultMode?: number;
}

export interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  /** Files of a secret. */
  readonly files?: readonly string[];
  readonly spec?: {
    readonly replicas: number;
    /** Present only for workloads that own pods. */
    readonly template?: { readonly spec: PodSpec };
  };
}

/** Returns a directory's manifests with its kustomization's secrets, as `kubectl kustomize` does. */
export function readManifests(directory: string): readonly Manifest[] {
  const { resources, secretGenerator = [] } = parse(
    readFileSync(join(directory, 'kustomization.yaml'), 'utf8'),
  ) as Kustomization;
  const manifests = resources.flatMap((name) => {
    const path = join(directory, name);
    return parseAllDocuments(readFileSync(path, 'utf8'), YAML).map((document) => document.toJS() as Manifest);
  });
  const secrets = secretGenerator.map(({ name, files }) => {
    return { kind: 'Secret', metadata: { name }, files: files.map((each) => join(directory, each)) };
  });
  return [...manifests, ...secrets];
}

interface Kustomization {
  readonly resources: readonly string[];
  readonly secretGenerator?: readonly { readonly name: string; readonly files: readonly string[] }[];
}

/** Returns a container's environment variables. `$(…)` refers to an earlier variable. */
export function variablesOf(
  { env = [] }: ContainerSpec,
  fields: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const variables: Record<string, string> = {};
  for (const { name, value, valueFrom } of env) {
    if (valueFrom?.secretKeyRef?.optional === true) continue;
    const given = value ?? fields[valueFrom?.fieldRef?.fieldPath ?? ''];
    if (given === undefined) throw new Error(`the test does not know where ${name} comes from`);
    variables[name] = given.replaceAll(/\$\((\w+)\)/g, (all, other: string) => variables[other] ?? all);
  }
  return variables;
}

/** Runs the manual's command that creates the certificates, in a copy of `cluster/deploy/kubernetes`. */
export async function createCertificates(cwd: string): Promise<void> {
  const line =
    codeBlocks('src/docs/operations/kubernetes.md').find(({ text }) => text.includes('cert ca'))?.text ?? '';
  for (const [, words = ''] of line.matchAll(/npx kvorum (cert [\w ]*\w)/g))
    expect(await run(words.split(' '), { cwd })).toMatchObject({ status: 0 });
}
