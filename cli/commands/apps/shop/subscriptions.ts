import { Argument, type Command, Option } from 'commander';
import { defineJob, JOB_ATTEMPTS_DEFAULT } from '../../../../src/client/jobs/define-job.ts';
import { SUBSCRIBED_ATTEMPTS_MAX } from '../../../../src/core/machine/features/shop/shop-limits.ts';
import type {
  OrderEventKind,
  OrderSubscription,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { ORDER_EVENT_KINDS } from '../../../../src/core/machine/features/shop/subscription-requests.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { wholeParser } from '../../../input/parsers.ts';
import { notFound } from '../../../output/failure.ts';
import { note, printDone, printJson } from '../../../output/output.ts';
import { printColumns } from '../../../output/print-columns.ts';

type SubscribeFlags = DataFlags &
  Pick<OrderSubscription, 'attempts' | 'history'> & { readonly existing?: boolean };

/** Adds `kvorum shop subscribe`, `unsubscribe` and `subscriptions`. */
export function addSubscriptionCommands(shop: Command): void {
  addSubscribeCommand(shop);
  addUnsubscribeCommand(shop);
  addListCommand(shop);
}

function addSubscribeCommand(parent: Command): void {
  const command = dataCommand(parent, 'subscribe', 'Send a job to a queue for each event of an order', [
    'npx kvorum shop subscribe order-paid ship',
    'npx kvorum shop subscribe order-cancelled mails --attempts 5',
  ]);
  addOperands(command)
    .option(
      '--attempts <count>',
      'maximum number of attempts for each job',
      wholeParser(1, SUBSCRIBED_ATTEMPTS_MAX),
      JOB_ATTEMPTS_DEFAULT,
    )
    .option(
      '--existing',
      "also send a job for each order that is already in the event's state; happens only once",
    )
    .addOption(
      new Option('--history <detail>', 'retain finished jobs in the history').choices(['summary', 'full']),
    );
  onCluster(
    command,
    async ({ client, call }, event: OrderEventKind, queue: string, flags: SubscribeFlags) => {
      const job = defineJob(queue, {
        attempts: flags.attempts,
        ...withoutUndefined({ history: flags.history }),
      });
      const subscription = await client.shop.subscribe(event, job, {
        ...call,
        existing: flags.existing === true,
      });
      const earlier =
        subscription.backfill === 'running' ? ', and for each order that is already in that state' : '';
      printDone(flags, subscription, `the queue ${queue} gets a job for each ${event} from now on${earlier}`);
    },
  );
}

function addUnsubscribeCommand(parent: Command): void {
  const command = dataCommand(parent, 'unsubscribe', 'Stop sending jobs for an event; waiting jobs stay', [
    'npx kvorum shop unsubscribe order-paid ship',
  ]);
  onCluster(
    addOperands(command),
    async ({ client, call }, event: OrderEventKind, queue: string, flags: DataFlags) => {
      if (!(await client.shop.unsubscribe(event, queue, call)))
        throw notFound(`the queue ${queue} is not subscribed to ${event}`);
      printDone(flags, { event, queue }, `the queue ${queue} gets no more jobs for ${event}`);
    },
  );
}

function addListCommand(parent: Command): void {
  const command = dataCommand(parent, 'subscriptions', 'List the queues that get jobs for orders', [
    'npx kvorum shop subscriptions',
  ]);
  onCluster(command, async ({ client, call }, flags: DataFlags) => {
    const subscriptions = await client.shop.subscriptions(call);
    if (flags.json === true) return printJson({ subscriptions });
    if (subscriptions.length === 0) return note('no queue is subscribed to orders');
    printColumns(
      subscriptions,
      {
        QUEUE: ({ queue }) => queue,
        EVENT: ({ event }) => event,
        ATTEMPTS: ({ attempts }) => String(attempts),
      },
      { HISTORY: ({ history }) => history, BACKFILL: ({ backfill }) => backfill },
    );
  });
}

function addOperands(command: Command): Command {
  return command
    .addArgument(new Argument('<event>', 'the event of an order').choices(ORDER_EVENT_KINDS))
    .argument('<queue>', 'the name of the job or queue, not of a workflow');
}
