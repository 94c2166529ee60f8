import { Clients } from './clients.tsx';
import { Collections, documentSearch } from './collections.tsx';
import { Configuration } from './configuration.tsx';
import { Jobs } from './jobs.tsx';
import { Keys, keySearch } from './keys.tsx';
import { Overview } from './overview.tsx';
import { Requests } from './requests.tsx';
import { Routes } from './routes.tsx';
import { Services } from './services.tsx';
import { Shop } from './shop.tsx';
import { Sql } from './sql.tsx';
import { Traffic } from './traffic.tsx';
import type { View } from './view.ts';

const OVERVIEW: View = { name: '', title: 'Overview', hasHealth: true, Content: Overview };

/** All views by group, in navigation order. A view that needs data beyond nodes and services has an entry in `VIEW_SOURCES`. */
export const VIEW_GROUPS: Readonly<Record<string, readonly View[]>> = {
  Cluster: [
    OVERVIEW,
    { name: 'traffic', title: 'Traffic', hasHealth: true, Content: Traffic },
    { name: 'clients', title: 'Clients', hasHealth: false, Content: Clients },
  ],
  Data: [
    { name: 'keys', title: 'Keys', hasHealth: false, Content: Keys, searchAt: keySearch },
    {
      name: 'collections',
      title: 'Collections',
      hasHealth: true,
      Content: Collections,
      searchAt: documentSearch,
    },
    { name: 'jobs', title: 'Jobs', hasHealth: true, Content: Jobs },
    { name: 'shop', title: 'Shop', hasHealth: false, Content: Shop },
    { name: 'sql', title: 'SQL', hasHealth: false, Content: Sql },
  ],
  Services: [
    { name: 'services', title: 'Services', hasHealth: true, Content: Services },
    { name: 'routes', title: 'Routes', hasHealth: true, Content: Routes },
    { name: 'configuration', title: 'Gateway', hasHealth: false, Content: Configuration },
    { name: 'requests', title: 'Requests', hasHealth: false, Content: Requests },
  ],
};

/** Returns the view with a name, or the overview if the name is unknown. */
export function viewNamed(name: string | null): View {
  const views = Object.values(VIEW_GROUPS).flat();
  return views.find((view) => view.name === name) ?? OVERVIEW;
}
