"""The servers beside Millrace: Apache Kafka, RabbitMQ, object stores, a failing proxy and an identity provider."""
