/** Field in the registry's metadata by which gateways recognize Kvorum's own shop, which authenticates its callers. */
export const SHOP_MARK = 'kvorumShop';
