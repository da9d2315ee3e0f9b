//! STOMP between bytes and meaning.
