module old-clients/amqp091-go

go 1.27.0

require github.com/rabbitmq/amqp091-go v1.2.0
