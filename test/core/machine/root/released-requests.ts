/**
 * The requests that nodes of the three releases know: one line per kind with its fields, each with its required version
 * if that is a later one. Released nodes never change, so these lines must not change either.
 */
export const RELEASED: Readonly<Record<string, string>> = {
  'kvorum-alerts': `report@11 source ttlMs conditions
silence@11 name subject forMs reason
unsilence@11 id
told@11 state ids
note@11 name subject reason
list@11
events@11 after limit`,
  'kvorum-auth': `put-user@11 name roles password active isNew secret
delete-user@11 name
put-role@11 name rights roles isNew
delete-role@11 name
grant@11 user role
revoke@11 user role
add-token@11 user hash label ttlMs joins
end-token@11 id
use-token@11 hash by
set-mode@11 mode secret
mode@11
read-user@11 name
users@11 after limit
roles@11 after limit
tokens@11 user after limit`,
  'kvorum-backup': `plan@11 plan everyMs lateMs schedule
unplan@11 plan
report@11 plan slotMs tookMs host place file bytes revision fault
list@11`,
  'kvorum-gateway': `apply@6 document base author message
rollback@6 revision base author message
read@6 revision
history@6`,
  'kvorum-hold': `hold@11 member forMs reason
release@11 member
list@11`,
  kv: `put@1
compare-and-set@1
delete@1
delete-range@1
delete-prefix@1
touch@11
add@11
get@1
range@1
list@11
changes@11`,
  'kvorum-lease': `grant@11 ttlMs id
keep-alive@11 ids
revoke@11 id
time-to-live@11 id keys
count@11
list@11 after limit`,
  'kvorum-lock': `acquire@11 name lease request holders wait value host process
release@11 name token
break@11 name token
read@11 name
list@11 after limit
requests@11 lease`,
  'kvorum-past': `compact@11 revision
keep@11 ageMs bytesMax
limits@11`,
  'kvorum-queue': `send@11 queue body group delayMs attempts
receive@11 queue max finishMs
acknowledge@11 queue id receipt
give-back@11 queue id receipt delayMs unseen
extend@11 queue id receipt finishMs
return@11 queue id
remove@11 queue id
queues@11 queue after limit
messages@11 queue state after limit`,
  'kvorum-quota': `limit-keys@11 prefix keysMax bytesMax
free-keys@11 prefix
limit-requests@11 of name perSecond
free-requests@11 of name
list@11`,
  registry: `register@1 service id address port tags meta ttlMs deregisterAfterMs host@11 hostId@11 weights@11 checks@11
deregister@1 service id registration@6
heartbeat@1 service id registration@6 status@6 checks@11
services@1 after limit
lookup@1 service tags meta passingOnly after limit`,
  sessions: `open@1 ttlMs
keep-alive@1 id
close@1 id
count@1
list@1 after limit`,
  shop: `register-user@1 name email passwordHash displayName@6 idempotencyKey@6 caller@6
update-user@1 userId name email passwordHash displayName@6 role@6 keepSessionId@6 ifRevision@6 idempotencyKey@6 caller@6 ifRevisions@11
delete-user@6 userId idempotencyKey caller ifRevisions@11
start-session@6 userId tokenHash passwordIndex label idempotencyKey caller
renew-session@6 tokenHash idempotencyKey caller
end-session@6 userId sessionId idempotencyKey caller
end-sessions@6 userId keepSessionId idempotencyKey caller
issue-reset@6 userId tokenHash idempotencyKey caller
reset-password@6 tokenHash passwordHash idempotencyKey caller
add-product@1 sku@6 name description priceMinor stock active@6 idempotencyKey@6 caller@6
update-product@1 productId sku@6 name description priceMinor restock active@6 reason@6 ifRevision@6 idempotencyKey@6 caller@6 ifRevisions@11
delete-product@1 productId idempotencyKey@6 caller@6 ifRevisions@11
set-currency@6 currency idempotencyKey caller
create-order@1 userId productId quantity idempotencyKey@6 caller@6
pay-order@1 orderId paymentReference idempotencyKey@6 caller@6 ifRevisions@11
confirm-order@1 orderId idempotencyKey@6 caller@6 ifRevisions@11
cancel-order@1 orderId by@6 idempotencyKey@6 caller@6 ifRevisions@11
open-cart@6 userId lines idempotencyKey caller
set-line@6 orderId line idempotencyKey caller ifRevisions@11
checkout@6 orderId address shippingMinor taxMinor expectTotalMinor reserveMs idempotencyKey caller ifRevisions@11
place-order@6 userId lines address shippingMinor taxMinor expectTotalMinor reserveMs idempotencyKey caller
record-payment@6 orderId provider reference amountMinor state idempotencyKey caller ifRevisions@11
refund-order@6 orderId amountMinor reason restock pending idempotencyKey caller ifRevisions@11
settle-refund@6 orderId refundId succeeded idempotencyKey caller ifRevisions@11
read-settings@6
read-user@1 userId
find-user@1 name
login@1 name
read-session@6 tokenHash
list-sessions@6 userId
read-product@1 productId
find-product@6 sku
list-products@1 after limit namePrefix@6 active@6
read-order@1 orderId carts@6
list-orders@1 userId after limit carts@6
find-orders@6 after limit state fromWallMs untilWallMs refundDue userId newest@11
list-events@6 after limit`,
  'kvorum-spare': `offer@11 member afterMs dryRun
withdraw@11 member
list@11`,
  'kvorum-txn': `txn@11`,
};
