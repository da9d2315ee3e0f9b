//! CONNACK.

use bytes::BytesMut;

use crate::property::{self, Writer};
use crate::{Qos, Reason};

/// The default accepts the client and restricts nothing. A field at its default takes no bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnAck<'a> {
    /// Ignored in a refusal and in MQTT 3.1.
    pub session_present: bool,
    pub reason: Reason,
    /// The reason string, or empty.
    pub text: &'a str,
    pub session_expiry_s: Option<u32>,
    pub receive_max: Option<u16>,
    pub qos_max: Qos,
    pub retain_available: bool,
    pub packet_bytes_max: Option<u32>,
    pub assigned_client_id: Option<&'a str>,
    pub topic_aliases_max: u16,
    pub wildcards_available: bool,
    pub subscription_ids_available: bool,
    pub shared_available: bool,
    pub keep_alive_s: Option<u16>,
    pub response_information: Option<&'a str>,
    pub server_reference: Option<&'a str>,
    pub auth_method: Option<&'a str>,
    pub auth_data: Option<&'a [u8]>,
    pub user: &'a [(&'a str, &'a str)],
}

impl Default for ConnAck<'_> {
    fn default() -> Self {
        Self {
            session_present: false,
            reason: Reason::SUCCESS,
            text: "",
            session_expiry_s: None,
            receive_max: None,
            qos_max: Qos::ExactlyOnce,
            retain_available: true,
            packet_bytes_max: None,
            assigned_client_id: None,
            topic_aliases_max: 0,
            wildcards_available: true,
            subscription_ids_available: true,
            shared_available: true,
            keep_alive_s: None,
            response_information: None,
            server_reference: None,
            auth_method: None,
            auth_data: None,
            user: &[],
        }
    }
}

impl<'a> ConnAck<'a> {
    pub fn refusal(reason: Reason, text: &'a str) -> Self {
        Self {
            reason,
            text,
            ..Self::default()
        }
    }

    /// The return code of MQTT 3.1 and 3.1.1. They answer a broken CONNECT only by closing.
    pub(crate) fn return_code(&self) -> Option<u8> {
        Some(match self.reason {
            Reason::MALFORMED_PACKET | Reason::PROTOCOL_ERROR => return None,
            Reason::SUCCESS => 0,
            Reason::UNSUPPORTED_PROTOCOL_VERSION => 1,
            Reason::CLIENT_IDENTIFIER_NOT_VALID => 2,
            Reason::BAD_USER_NAME_OR_PASSWORD => 4,
            Reason::NOT_AUTHORIZED | Reason::BANNED | Reason::QUOTA_EXCEEDED => 5,
            // Server unavailable.
            _ => 3,
        })
    }

    /// All but the reason string and the user properties, which a small packet does without.
    pub(crate) fn write_properties(&self, out: &mut BytesMut) {
        let unless = |is_available: bool| (!is_available).then_some([0]);
        let aliases_max = Some(self.topic_aliases_max).filter(|&count| count > 0);
        let qos_max = (self.qos_max < Qos::ExactlyOnce).then_some([self.qos_max.number()]);
        let mut writer = Writer(out);
        writer.number(
            property::SESSION_EXPIRY,
            self.session_expiry_s.map(u32::to_be_bytes),
        );
        writer.string(property::ASSIGNED_CLIENT_ID, self.assigned_client_id);
        writer.number(
            property::SERVER_KEEP_ALIVE,
            self.keep_alive_s.map(u16::to_be_bytes),
        );
        writer.string(property::AUTH_METHOD, self.auth_method);
        writer.binary(property::AUTH_DATA, self.auth_data);
        writer.string(property::RESPONSE_INFORMATION, self.response_information);
        writer.string(property::SERVER_REFERENCE, self.server_reference);
        writer.number(
            property::RECEIVE_MAXIMUM,
            self.receive_max.map(u16::to_be_bytes),
        );
        writer.number(
            property::TOPIC_ALIAS_MAXIMUM,
            aliases_max.map(u16::to_be_bytes),
        );
        writer.number(property::MAXIMUM_QOS, qos_max);
        writer.number(property::RETAIN_AVAILABLE, unless(self.retain_available));
        writer.number(
            property::MAXIMUM_PACKET_SIZE,
            self.packet_bytes_max.map(u32::to_be_bytes),
        );
        writer.number(
            property::WILDCARDS_AVAILABLE,
            unless(self.wildcards_available),
        );
        writer.number(
            property::SUBSCRIPTION_IDS_AVAILABLE,
            unless(self.subscription_ids_available),
        );
        writer.number(property::SHARED_AVAILABLE, unless(self.shared_available));
    }
}
