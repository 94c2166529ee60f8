import { expect, test } from 'vitest';
import { requestAgent } from '../../../../cli/commands/apps/consul/request-agent.ts';
import { freePorts } from '../../../support/free-ports.ts';

test('a command that cannot reach an agent says how to find its address', async () => {
  const [port] = await freePorts(1);
  const request = requestAgent(`http://127.0.0.1:${port}`, '/v1/agent/service/register', {});
  await expect(request).rejects.toThrow('which `npx kvorum cluster status` shows');
});
