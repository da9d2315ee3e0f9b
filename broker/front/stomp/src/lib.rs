//! The STOMP front.
