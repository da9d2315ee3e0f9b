//! Gives links from RabbitMQ the export and the import of definitions.

use broker_auth::Author;
use broker_shovel::Definitions;
use futures::future::BoxFuture;
use serde_json::Value;

use super::super::Api;
use super::super::body::Body;
use super::{Document, exported, import};

impl Definitions for Api {
    fn parse(&self, json: &[u8]) -> Result<Value, String> {
        let document = Document::read(json).map_err(|error| error.to_string())?;
        Ok(Value::Object(document.into_fields()))
    }

    fn export(&self) -> BoxFuture<'_, Value> {
        Box::pin(exported(self))
    }

    fn import(&self, document: Value) -> BoxFuture<'_, Result<Vec<Value>, String>> {
        Box::pin(async move {
            let Value::Object(fields) = document else {
                return Err("the definitions are no object".to_owned());
            };
            let (author, body) = (Author::broker("link"), Body::from(fields));
            match import::all(self, &author, &body, None).await {
                Ok(outcome) => Ok(outcome.skipped),
                Err(failure) => Err(failure.reason().to_string()),
            }
        })
    }
}
