# The events of an order service, with three schema versions and two consumers that accept the first two.
apiVersion: millrace.dev/v1
kind: Schema
metadata:
  name: orders-value
spec:
  clusterRef: { name: shop }
  type: Json
  compatibilityPolicy: Lenient
  versions:
    - text: |
        {"type": "object", "required": ["orderId", "status"],
         "properties": {"orderId": {"type": "string"}, "status": {"type": "string"}}}
    - text: |
        {"type": "object", "required": ["orderId", "status"],
         "properties": {"orderId": {"type": "string"}, "status": {"type": "string"}, "paymentReference": {"type": "string"}}}
    - text: |
        {"type": "object", "required": ["orderId", "status"],
         "properties": {"orderId": {"type": "string"}, "status": {"type": "string"}, "currency": {"type": "string"}}}
---
apiVersion: millrace.dev/v1
kind: Topic
metadata:
  name: orders
spec:
  clusterRef: { name: shop }
  partitions: 3
---
apiVersion: millrace.dev/v1
kind: Queue
metadata:
  name: projection
spec:
  clusterRef: { name: shop }
  type: Quorum
  arguments: { x-source-topic: orders, x-source-offset: first }
---
apiVersion: millrace.dev/v1
kind: EventContract
metadata:
  name: orders
spec:
  clusterRef: { name: shop }
  appliesTo: { topics: [orders] }
  sourcePrefixes: ["training://orders/"]
  types: [order.status.changed]
  subject: orders-value
  consumers:
    - { name: orders-projection, resultVersion: 1, accepts: [1, 2], reads: [orderId, status], queue: projection }
    - { name: search, resultVersion: 1, accepts: [1, 2], group: { id: search, from: orders, inbox: orders.search } }
