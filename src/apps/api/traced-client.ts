import { observeStoreCall } from '../../client/calls/trace-store-call.ts';
import type { Client } from '../../client/client.ts';
import type { ClusterChannel } from '../../client/cluster-channel.ts';
import type { DefinedJob } from '../../client/jobs/define-job.ts';
import { JobClient } from '../../client/jobs/job-client.ts';
import { KvClient } from '../../client/kv/kv-client.ts';
import { MachineClient } from '../../client/machine-client.ts';
import type { CallOptions } from '../../client/options.ts';
import { Queue } from '../../client/queue/queue.ts';
import { transactInterruptibly } from '../../client/txn/transact.ts';
import type { Transaction } from '../../client/txn/transaction.ts';
import type { DefinedWorkflow, WorkflowTypes } from '../../client/workflows/define-workflow.ts';
import { WorkflowClient } from '../../client/workflows/workflow-client.ts';
import type { OpenRequest } from '../../service/requests/open-request.ts';

/** The calls of `Client` that routes use. A whole client registers with its channel, so one for each request would leak. */
export class TracedClient {
  readonly channel: ClusterChannel;
  readonly kv: KvClient;
  readonly #client: Client;

  /** @param request - the trace that records the calls */
  constructor(client: Client, request: OpenRequest | undefined) {
    this.#client = client;
    this.channel = request === undefined ? client.channel : tracedChannel(client.channel, request);
    this.kv = new KvClient(this.channel);
  }

  transact<Result>(body: (tx: Transaction) => Promise<Result>, options: CallOptions): Promise<Result> {
    return transactInterruptibly(this.channel, body, options);
  }

  job(job: DefinedJob<unknown, unknown>): JobClient<unknown, unknown> {
    return new JobClient(this.channel, job, new Set());
  }

  workflow(workflow: DefinedWorkflow): WorkflowClient<WorkflowTypes> {
    return new WorkflowClient(this.channel, workflow, new Set());
  }

  queue(name: string): Queue {
    return new Queue(this.channel, name);
  }

  machine(name: string): MachineClient {
    return new MachineClient(this.channel, name);
  }

  watch(options: Parameters<Client['watch']>[0]): ReturnType<Client['watch']> {
    return this.#client.watch(options);
  }
}

function tracedChannel(shared: ClusterChannel, request: OpenRequest): ClusterChannel {
  const get = (channel: ClusterChannel, name: keyof ClusterChannel): unknown => {
    if (name === 'command' || name === 'query') return tracedCall(channel, name, request);
    if (name === 'groupPut') return undefined;
    const member = channel[name];
    return typeof member === 'function' ? member.bind(channel) : member;
  };
  return new Proxy(shared, { get });
}

function tracedCall(
  channel: ClusterChannel,
  method: 'command' | 'query',
  request: OpenRequest,
): ClusterChannel['command'] {
  return (machine, body, options, shape) =>
    observeStoreCall({ machine, onEnd: request.beginStoreCall(machine) }, body, (named) =>
      channel[method](machine, named, options, shape),
    );
}
