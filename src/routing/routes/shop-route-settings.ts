import type { RouteSettings } from '../gateway-settings.ts';

/** The shop's routes, which `shop: true` adds. Its services authenticate callers themselves. */
export const SHOP_ROUTES: readonly (RouteSettings & { readonly to: string })[] = [
  { path: '/v1/users/*', to: 'users' },
  { path: '/v1/sessions/*', to: 'users' },
  { path: '/v1/password-resets/*', to: 'users' },
  { path: '/v1/products/*', to: 'products' },
  { path: '/v1/orders/*', to: 'orders' },
  { path: '/v1/events', to: 'orders' },
];
