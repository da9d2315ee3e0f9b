//! `SaslHandshake` and `SaslAuthenticate` outside a login, which `connection::login` runs: they are out of place there.

use kafka_wire::messages::{sasl_authenticate, sasl_handshake};
use kafka_wire::{ErrorCode, Str, Versions};

use super::dispatch::{Answer, Call, Serve};

impl Serve for sasl_handshake::Request {
    const OFFERED: Versions = Versions::new(0, 1);

    async fn serve(self, _: Call) -> Answer<Self::Response> {
        sasl_handshake::Response {
            error_code: ErrorCode::IllegalSaslState.code(),
            mechanisms: Vec::new(),
        }
        .into()
    }
}

impl Serve for sasl_authenticate::Request {
    const OFFERED: Versions = Versions::new(0, 2);

    async fn serve(self, _: Call) -> Answer<Self::Response> {
        sasl_authenticate::Response {
            error_code: ErrorCode::IllegalSaslState.code(),
            error_message: Some(Str::from_static(
                "SaslAuthenticate request received after successful authentication",
            )),
            ..sasl_authenticate::Response::default()
        }
        .into()
    }
}
