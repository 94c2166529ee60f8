import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  absolutePaths,
  connectedParent,
  programConnection,
} from '../../../cli/connection/connected-parent.ts';
import { context, withContext } from '../../../cli/context.ts';
import { keyVariable } from '../../../src/client/access/key-variable.ts';
import { clientSettings } from '../../../src/client/options.ts';
import { resolveTarget } from '../../../src/client/target/resolve-target.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory();
const [tokenFile, operatorFile] = [join(directory, 'app.token'), join(directory, 'renamed.token')];
writeFileSync(tokenFile, 'kvt_secret\n');
writeFileSync(operatorFile, 'kvo_secret\n');
const ALL = { trustedEndpoints: 'a:1,b:1', ca: 'ca.pem', cert: 'app.pem', key: 'app-key.pem', tokenFile };

function environmentOf(
  env: NodeJS.ProcessEnv,
  ...given: Parameters<typeof connectedParent>
): NodeJS.ProcessEnv {
  return withContext({ ...context(), env }, () => connectedParent(...given).env);
}

test('a command gets the endpoints, and the absolute paths of the CA and the credentials', () => {
  expect(environmentOf({ HOME: '/home' }, ALL, { PORT: '80' })).toEqual({
    HOME: '/home',
    PORT: '80',
    KVORUM_ENDPOINTS: 'a:1,b:1',
    KVORUM_CA: resolve('ca.pem'),
    KVORUM_CERT: resolve('app.pem'),
    KVORUM_KEY: resolve('app-key.pem'),
    KVORUM_TOKEN_FILE: tokenFile,
  });
});

test('inherited variables stay, credentials are not mixed, and the operator token is never added', async () => {
  const names = [
    'PORT',
    ...['ENDPOINTS', 'CA', 'CERT', 'KEY', 'TOKEN', 'TOKEN_FILE'].map((name) => `KVORUM_${name}`),
  ];
  await fc.assert(
    fc.property(fc.subarray(names), fc.constantFrom(tokenFile, operatorFile), (set, file) => {
      const inherited = Object.fromEntries(set.map((name) => [name, 'other']));
      const env = environmentOf(inherited, { ...ALL, tokenFile: file });
      const added = Object.keys(env).filter((name) => name.startsWith('KVORUM_') && !set.includes(name));
      const hasNone = (...some: string[]): boolean =>
        ['ENDPOINTS', ...some].every((name) => !set.includes(`KVORUM_${name}`));
      expect(env).toMatchObject(inherited);
      expect(added).toEqual([
        ...(hasNone() ? ['KVORUM_ENDPOINTS'] : []),
        ...(hasNone('CA') ? ['KVORUM_CA'] : []),
        ...(hasNone('CERT', 'KEY') ? ['KVORUM_CERT', 'KVORUM_KEY'] : []),
        ...(hasNone('TOKEN', 'TOKEN_FILE') && file === tokenFile ? ['KVORUM_TOKEN_FILE'] : []),
      ]);
    }),
  );
});

test('a saved login passes on its CA, but not its token', () => {
  const login = { endpoints: ['a:1'], user: 'ann', token: 'kvl_secret', endsAt: '' };
  const pem = '-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n';
  const withAuthorities = (authorities: readonly string[]) => {
    const target = {
      endpoints: 'a:1',
      source: 'login',
      reason: '',
      login: { ...login, authorities },
    } as const;
    return environmentOf({}, programConnection({ endpoints: 'a:1', timeout: 1, target }));
  };
  expect(withAuthorities([pem])).toEqual({ KVORUM_ENDPOINTS: 'a:1', KVORUM_CA: pem });
  expect(withAuthorities([])).toEqual({ KVORUM_ENDPOINTS: 'https://a:1' });
});

test('unverified addresses travel with their cluster, and apply only to the same endpoints', async () => {
  await fc.assert(
    fc.property(fc.string({ minLength: 1 }), (clusterId) => {
      const known = { clusterId, clusterNumber: 7, unverified: ['c:1', '[::1]:2'] };
      const env = environmentOf({}, { trustedEndpoints: 'a:1,b:1', known });
      const tableOf = (endpoints?: string) =>
        clientSettings({ target: resolveTarget({ env, endpoints }) }).table;
      expect(env['KVORUM_ENDPOINTS']).toBe('a:1,b:1');
      expect(Object.fromEntries(tableOf().learned)).toEqual({ 'c:1': known, '[::1]:2': known });
      expect(tableOf('a:1,b:1').initial).toHaveLength(4);
      expect(tableOf('other:1').initial).toEqual(['other:1']);
    }),
  );
});

test("for another directory, inherited paths become absolute, except one to that directory's own file", () => {
  const env = { KVORUM_CA: 'ca.pem', KVORUM_CERT: 'other.pem', KVORUM_TOKEN_FILE: 'app.token' };
  expect(withContext({ ...context(), env }, () => absolutePaths(ALL, directory))).toEqual({
    KVORUM_CA: resolve('ca.pem'),
    KVORUM_CERT: resolve('other.pem'),
  });
});

test('under a watch, the private key has a variable of its own, unless the script sets `KVORUM_KEY`', () => {
  const env = environmentOf({ KVORUM_KEY: ALL.key }, ALL, { KVORUM_KEY: 'a/1', KVORUM_EVENT_KEY: 'a/1' });
  expect(env).toMatchObject({ KVORUM_KEY: 'a/1', [keyVariable(env)]: resolve(ALL.key) });
  expect(keyVariable({ ...env, KVORUM_KEY: undefined })).toBe('KVORUM_CLIENT_KEY');
  expect(keyVariable({ ...env, KVORUM_KEY: 'own.pem' })).toBe('KVORUM_KEY');
});
