import type { JSX } from 'preact';

/** For each area: what is missing, what the area is, and a first command. */
const AREAS = {
  keys: [
    'There are no keys yet',
    'A key holds one value, such as a feature flag or a configuration. Applications can watch it for changes.',
    'npx kvorum put greeting hello',
  ],
  collections: [
    'There are no collections yet',
    'A collection holds documents with a schema and indexes. Define one in your code with defineCollection, or import a JSON or CSV file.',
    'npx kvorum collection import users users.csv --key-field id',
  ],
  jobs: [
    'There are no open jobs',
    'Background jobs and workflows run from queues, with retries and schedules. Define them in your code with defineJob or defineWorkflow, or send a plain message.',
    'npx kvorum queue send mail hello',
  ],
  shop: [
    'The shop is not in use',
    'The shop is an optional backend for users, products, stock and orders. To try it, add a product.',
    'npx kvorum shop product add "Blue mug" --price 12.50 --stock 40',
  ],
  services: [
    'No service is registered',
    'The service registry tracks the instances of your services and their health. An instance registers with join from kvorum/service, or by a command.',
    'npx kvorum run --service web --port 3000 -- node app.js',
  ],
  gateway: [
    'No gateway is running',
    'The gateway is an optional reverse proxy that routes HTTP requests to your services, and records the failed and slow ones.',
    'npx kvorum gateway start',
  ],
  configuration: [
    'The gateway has no configuration yet',
    "A configuration lists the gateway's routes and policies, and each change becomes a revision here. Without one, a gateway has only the shop's built-in routes.",
    'npx kvorum gateway apply gateway.yaml',
  ],
} as const;

/** Stands in for an area that is not in use, and says how to start. */
export function GettingStarted({ area }: { readonly area: keyof typeof AREAS }): JSX.Element {
  const [title, purpose, command] = AREAS[area];
  return (
    <section class="card getting-started" aria-label="Getting started">
      <h2>{title}</h2>
      <p>{purpose}</p>
      <pre class="command">{command}</pre>
    </section>
  );
}
