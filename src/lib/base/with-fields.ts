/** Returns `{ ...base, ...fields }`. On Node 20, that syntax costs a microsecond for each field that `base` lacks. */
export function withFields<Base extends object>(base: Base, fields: NoInfer<Partial<Base>>): Base {
  return Object.assign({}, base, fields);
}
