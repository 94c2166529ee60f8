/** Field in the registry's metadata by which gateways recognize Kvorum's own shop, which authenticates its callers. */
export const SHOP_MARK = 'kvorumShop';

/** The gateways' configuration until one is applied. Its routes reach only instances with `SHOP_MARK`. */
export const DEFAULT_DOCUMENT = '{"shop":true}';
