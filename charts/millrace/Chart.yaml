apiVersion: v2
name: millrace
description: The operator of Millrace, logs and queues for unmodified Kafka, AMQP, MQTT and STOMP clients
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.31.0-0"
keywords: [kafka, amqp, mqtt, stomp, messaging, streaming]
