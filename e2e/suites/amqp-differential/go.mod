module amqp-differential

go 1.27.0
