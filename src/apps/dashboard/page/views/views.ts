import { Collections } from './collections.tsx';
import { Configuration } from './configuration.tsx';
import { Jobs } from './jobs.tsx';
import { Keys } from './keys.tsx';
import { Overview } from './overview.tsx';
import { Requests } from './requests.tsx';
import { Routes } from './routes.tsx';
import { Services } from './services.tsx';
import { Shop } from './shop.tsx';
import { Sql } from './sql.tsx';
import { Traffic } from './traffic.tsx';
import type { View } from './view.ts';

/** All views, in navigation order. A view that needs data beyond nodes and services has an entry in `VIEW_SOURCES`. */
export const VIEWS: readonly View[] = [
  { name: '', title: 'Overview', hasHealth: true, Content: Overview },
  { name: 'services', title: 'Services', hasHealth: true, Content: Services },
  { name: 'routes', title: 'Routes', hasHealth: true, Content: Routes },
  { name: 'traffic', title: 'Traffic', hasHealth: true, Content: Traffic },
  { name: 'configuration', title: 'Configuration', hasHealth: false, Content: Configuration },
  { name: 'keys', title: 'Keys', hasHealth: false, Content: Keys },
  { name: 'collections', title: 'Collections', hasHealth: true, Content: Collections },
  { name: 'jobs', title: 'Jobs', hasHealth: true, Content: Jobs },
  { name: 'shop', title: 'Shop', hasHealth: false, Content: Shop },
  { name: 'requests', title: 'Requests', hasHealth: false, Content: Requests },
  { name: 'sql', title: 'SQL', hasHealth: false, Content: Sql },
];

/** Returns the view with a name, or the default view if the name is unknown. */
export function viewNamed(name: string | null): View {
  return VIEWS.find((view) => view.name === name) ?? (VIEWS[0] as View);
}
