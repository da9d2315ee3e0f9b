# The flights example: one cluster, a topic and its dead letters, an exchange, a quorum queue, a group.
apiVersion: millrace.dev/v1
kind: BrokerCluster
metadata:
  name: flights
spec:
  replicas: 3
  storage:
    size: 2Gi
  defaults:
    replicationFactor: 3
    minInSync: 2
---
# Every flight, keyed by tail number.
apiVersion: millrace.dev/v1
kind: Topic
metadata:
  name: flights
spec:
  clusterRef:
    name: flights
  partitions: 12
  replicationFactor: 3
  minInSync: 2
  retention:
    time: 168h
---
# Flights that fail the check of flights.py, with the cause in headers.
apiVersion: millrace.dev/v1
kind: Topic
metadata:
  name: flights.dlq
spec:
  clusterRef:
    name: flights
  partitions: 3
  replicationFactor: 3
  minInSync: 2
  retention:
    time: Unlimited
---
# Cancelled flights, by airport of origin.
apiVersion: millrace.dev/v1
kind: Exchange
metadata:
  name: flights.events
spec:
  clusterRef:
    name: flights
  type: Topic
  bindings:
    - name: cancelled
      destination:
        queue: flights.cancelled
      routingKey: cancelled.*
---
apiVersion: millrace.dev/v1
kind: Queue
metadata:
  name: flights.cancelled
spec:
  clusterRef:
    name: flights
  type: Quorum
  deliveryLimit: 20
---
# The consumers of the topic. Their lag is watched, and the flights that they report as failed become dead letters.
apiVersion: millrace.dev/v1
kind: ConsumerGroup
metadata:
  name: flight-book
spec:
  clusterRef:
    name: flights
  topics:
    - flights
  deadLetter:
    topic: flights.dlq
  slo:
    maxLagTime: 5m
