apiVersion: rabbitmq.com/v1beta1
kind: Vhost
metadata:
  name: billing
spec:
  name: billing
  defaultQueueType: quorum
  limits:
    queues: 100
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata:
  name: invoices
spec:
  name: Invoices
  vhost: billing
  durable: true
  deleteIfEmpty: true
  arguments:
    x-dead-letter-exchange: amq.fanout
    x-delivery-limit: 5
    x-message-ttl: 3600000
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: Exchange
metadata:
  name: documents
spec:
  name: documents
  vhost: billing
  type: headers
  durable: true
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: Binding
metadata:
  name: paid-invoices
spec:
  vhost: billing
  source: documents
  destination: Invoices
  destinationType: queue
  arguments:
    x-match: all
    paid: "yes"
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: Policy
metadata:
  name: limits
spec:
  name: limits
  vhost: billing
  pattern: ^Invoices$
  applyTo: queues
  definition:
    max-length: 1000
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: OperatorPolicy
metadata:
  name: ceiling
spec:
  name: ceiling
  vhost: billing
  pattern: .*
  definition:
    max-length: 5000
  rabbitmqClusterReference:
    name: shop
---
apiVersion: v1
kind: Secret
metadata:
  name: clerk
stringData:
  username: clerk
  password: example
---
apiVersion: rabbitmq.com/v1beta1
kind: User
metadata:
  name: clerk
spec:
  tags:
  - management
  limits:
    connections: 10
  importCredentialsSecret:
    name: clerk
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: Permission
metadata:
  name: clerk
spec:
  vhost: billing
  userReference:
    name: clerk
  permissions:
    read: .*
  rabbitmqClusterReference:
    name: shop
---
apiVersion: rabbitmq.com/v1beta1
kind: TopicPermission
metadata:
  name: clerk
spec:
  vhost: billing
  user: clerk
  permissions:
    exchange: amq.topic
    read: ^public
  rabbitmqClusterReference:
    name: shop
