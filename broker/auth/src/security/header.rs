//! The login of an HTTP request: its `Authorization` header, or else the certificate of its connection.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_net::{Certificate, http};

use super::Security;
use crate::{Login, Origin};

impl Security {
    /// The outer `None`: the request offers no credential that can be read.
    pub async fn log_in_by_http(
        &self,
        origin: &Origin,
        client: &http::Client,
        authorization: Option<&[u8]>,
    ) -> Option<Option<Login>> {
        let login = match authorization {
            None => {
                self.log_in_by_certificate(origin, &Certificate::parse(client.chain.first()?)?)
                    .await
            }
            Some(header) => {
                let (scheme, value) = std::str::from_utf8(header).ok()?.split_once(' ')?;
                if scheme.eq_ignore_ascii_case("bearer") {
                    self.log_in_by_token(origin, value.trim().as_bytes(), None)
                        .await
                } else if scheme.eq_ignore_ascii_case("basic") {
                    let pair = STANDARD.decode(value.trim()).ok()?;
                    let mut parts = pair.splitn(2, |byte| *byte == b':');
                    let user = std::str::from_utf8(parts.next()?).ok()?;
                    self.log_in_by_password(origin, user, parts.next()?).await
                } else {
                    return None;
                }
            }
        };
        if login.is_some() {
            client.admit();
        }
        Some(login)
    }
}
