module old-clients/amqp091-go

go 1.26

require github.com/rabbitmq/amqp091-go v1.2.0
