//! Definitions in a request: its body, or the field `file` of a form (`curl -F file=@definitions.json`).

use std::convert::Infallible;
use std::future::ready;

use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::header;

use super::super::body::{self, Body};
use super::super::{Api, Failure};
use super::document::{InvalidDocument, Text};

pub(super) struct Upload(pub(super) Body);

impl FromRequest<Api> for Upload {
    type Rejection = Failure;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Failure> {
        let content_type = request.headers().get(header::CONTENT_TYPE);
        let content_type = content_type.and_then(|value| value.to_str().ok());
        let boundary = content_type.and_then(|value| multer::parse_boundary(value).ok());
        let (mut bytes, mut room) = body::receive(request, api).await?;
        if bytes.is_empty() {
            return Ok(Self(Body::default()));
        }
        if let Some(boundary) = boundary {
            bytes = file_of(bytes, boundary).await?;
        }
        let text = Text::decode(&bytes)?;
        body::make_room(&mut room, bytes.len(), text.weight).await;
        let _reservation = body::reserve(text.weight)?;
        Ok(Self(Body::holding(text.parse()?.into_fields(), room)))
    }
}

async fn file_of(form: Bytes, boundary: String) -> Result<Bytes, Failure> {
    let malformed =
        |error: multer::Error| Failure::bad_request(format!("the form is malformed: {error}"));
    let chunks = futures::stream::once(ready(Ok::<_, Infallible>(form)));
    let mut form = multer::Multipart::new(chunks, boundary);
    while let Some(field) = form.next_field().await.map_err(malformed)? {
        if field.name() == Some("file") {
            return field.bytes().await.map_err(malformed);
        }
    }
    Err(Failure::bad_request(
        "the form has no field 'file'; send the definitions as in curl -F file=@definitions.json",
    ))
}

impl From<InvalidDocument> for Failure {
    fn from(invalid: InvalidDocument) -> Self {
        match invalid {
            InvalidDocument::TooLarge | InvalidDocument::TooManyValues => {
                body::too_large(invalid.to_string())
            }
            _ => Self::bad_request(invalid.to_string()),
        }
    }
}
