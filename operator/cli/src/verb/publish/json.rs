//! `publish --json`: each line is a whole message, as `millrace dump` writes it.

use std::sync::Once;

use anyhow::{Context as _, Result, anyhow, ensure};
use api::admin::Payload;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{BODY_BYTES_MAX, Publisher};
use crate::output::note;

/// The largest body with its escapes, and the properties.
pub(super) const LINE_BYTES_MAX: u64 = 4 * BODY_BYTES_MAX;

#[derive(Deserialize)]
struct Line {
    #[serde(default)]
    routing_key: String,
    #[serde(default)]
    properties: Map<String, Value>,
    #[serde(default)]
    converted_headers: Vec<String>,
    body: Payload,
}

impl Publisher<'_> {
    pub(super) async fn send_json(&self, line: &[u8]) -> Result<()> {
        ensure!(
            line.len() as u64 <= LINE_BYTES_MAX,
            "the line has more than 64 MiB"
        );
        let mut line: Line = serde_json::from_slice(line).map_err(|error| {
            let why = error
                .to_string()
                .replace(" at line 1 column ", " at column ");
            anyhow!(r#"{why:.200}; --json takes messages such as {{"body":{{"text":"hello"}}}}"#)
        })?;
        if let Some(name) = line.converted_headers.first() {
            static NOTED: Once = Once::new();
            NOTED.call_once(|| {
                note(&format!(
                    "headers with bytes, decimals or times, such as '{name}', are published as text or numbers"
                ));
            });
        }
        if self.args.queue.is_some()
            && let Some(Value::Object(headers)) = line.properties.get_mut("headers")
        {
            // The default exchange would send copies to the queues that this header names.
            headers.remove("CC");
        }
        let body = match line.body {
            Payload::Text(text) => text.into_bytes(),
            Payload::Base64(encoded) => {
                STANDARD.decode(encoded).context("the body is not base64")?
            }
        };
        self.send_with(&line.routing_key, &line.properties.into(), &body)
            .await
    }
}
