import type { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { isInternalRequest } from '../../src/service/server/is-internal-request.ts';

test.each([
  ['10.0.0.1', true, true],
  ['100.96.1.7', false, true],
  ['::ffff:100.96.1.7', false, true],
  ['100.128.0.1', false, false],
])('%s is internal on a public port: %s; on a private one: %s', (remoteAddress, ...expected) => {
  const request = { headers: {}, socket: { remoteAddress } as Socket };
  expect([isInternalRequest(request), isInternalRequest(request, { isPrivatePort: true })]).toEqual(expected);
});
