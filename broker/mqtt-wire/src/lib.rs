//! MQTT between bytes and meaning.
