//! AMQP 1.0 between bytes and meaning.
