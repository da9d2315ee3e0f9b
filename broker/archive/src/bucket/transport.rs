//! The HTTP client below the library. It follows no redirect, reads each answer whole, and explains each failure.
//!
//! The library never sees the body of an error, which may repeat a credential. It gets an [`Error`] in its place.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use api::http::{Tls, Trust};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use reqwest::header::HeaderMap;
use reqwest::{Method, StatusCode, Url};
use tokio::time::timeout;

use super::health::Health;
use super::token_service::TokenService;
use super::{READ_BYTES_MAX, one_line};
use crate::{Error, Location};

#[cfg(test)]
mod tests;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For the beginning of an answer, and for each further part of it.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// A request with a body gets the time to send it at this rate.
const UPLOAD_BYTES_PER_SECOND_MIN: u64 = 128 << 10;
/// An answer's own length is trusted this far.
const RESERVED_BYTES_MAX: u64 = 16 << 20;
const ENCRYPTION: &str = "x-amz-server-side-encryption";
/// An error's code and message lie within so many bytes of its body.
const SEARCHED_BYTES: usize = 1_024;

#[derive(Clone, Debug)]
pub(super) struct Transport {
    client: reqwest::Client,
    /// The endpoint and its client, if it has a private CA. The provider's token services keep the public CAs.
    private: Option<(Url, reqwest::Client)>,
    health: Arc<Health>,
}

struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
}

/// A sentence without its subject, which is the store.
#[derive(Debug, PartialEq, Eq)]
struct Failure {
    predicate: String,
    is_transient: bool,
}

impl Transport {
    pub(super) fn new(
        location: &Location,
        ca_pem: Option<&str>,
        health: Arc<Health>,
    ) -> Result<Self, Error> {
        let client = |trust: Trust| {
            let tls = Tls {
                trust,
                identity: None,
            };
            let failed = |error: &dyn std::fmt::Display| {
                Error::new(format!(
                    "TLS to the object store {} cannot be set up ({error}): give its CA as a PEM certificate",
                    health.identity()
                ))
            };
            let builder = api::http::builder(&tls).map_err(|error| failed(&error))?;
            let built = builder.connect_timeout(CONNECT_TIMEOUT).build();
            built.map_err(|error| failed(&error))
        };
        let ca = ca_pem.map(|pem| Trust::Pem(pem.to_owned()));
        let (client, private) = match (ca, &location.endpoint) {
            (Some(ca), Some(url)) => (client(Trust::Public)?, Some((url.clone(), client(ca)?))),
            (ca, _) => (client(ca.unwrap_or(Trust::Public))?, None),
        };
        Ok(Self {
            client,
            private,
            health,
        })
    }

    async fn exchange(&self, request: HttpRequest) -> Result<Answer, Failure> {
        let url = Url::parse(&request.uri().to_string());
        let url = url.map_err(|error| Failure::of_network(&error))?;
        if let Some(service) = TokenService::of(&url) {
            let answer = self.send(request, url).await;
            return Answer::judged_for(service, answer);
        }
        let method = request.method().clone();
        let asks_for_kms = request.headers().contains_key(ENCRYPTION);
        let answer = self.send(request, url).await?;
        if answer.misses_checksum() {
            self.health.missed_checksum();
        }
        answer.judged(&method, asks_for_kms)
    }

    async fn send(&self, request: HttpRequest, url: Url) -> Result<Answer, Failure> {
        let (head, body) = request.into_parts();
        let client = match &self.private {
            Some((endpoint, client)) if endpoint.host() == url.host() => client,
            _ => &self.client,
        };
        let upload_s = body.content_length() as u64 / UPLOAD_BYTES_PER_SECOND_MIN;
        let mut request = reqwest::Request::new(head.method, url);
        *request.headers_mut() = head.headers;
        *request.body_mut() = Some(match body.as_bytes().cloned() {
            Some(bytes) => bytes.into(),
            None => reqwest::Body::wrap(body),
        });
        let limit = ANSWER_TIMEOUT + Duration::from_secs(upload_s);
        let response = within(limit, client.execute(request)).await?;
        Answer::read(response).await
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        self.health.attempted();
        let answer = self.exchange(request).await.map_err(|failure| {
            let store = self.health.identity();
            let error = Error::new(format!("the object store {store} {}", failure.predicate));
            // The library repeats any request after this kind. That is safe, because a conditional write is read back.
            let kind = if failure.is_transient {
                HttpErrorKind::Request
            } else {
                HttpErrorKind::Unknown
            };
            HttpError::new(kind, self.health.failed(error))
        })?;
        let mut response = HttpResponse::new(answer.body.into());
        *response.status_mut() = answer.status;
        *response.headers_mut() = answer.headers;
        Ok(response)
    }
}

impl Answer {
    async fn read(mut response: reqwest::Response) -> Result<Self, Failure> {
        let announced = response.content_length().unwrap_or(0);
        let mut body = Vec::with_capacity(announced.min(RESERVED_BYTES_MAX) as usize);
        while let Some(part) = within(ANSWER_TIMEOUT, response.chunk()).await? {
            if (body.len() + part.len()) as u64 > READ_BYTES_MAX {
                let predicate = "sends more than it was asked for: check its endpoint";
                return Err(Failure::lasting(predicate.to_owned()));
            }
            body.extend_from_slice(&part);
        }
        Ok(Self {
            status: response.status(),
            headers: std::mem::take(response.headers_mut()),
            body,
        })
    }

    /// Passes on a success, and the statuses by which the library tells whether an object exists.
    fn judged(mut self, method: &Method, asks_for_kms: bool) -> Result<Self, Failure> {
        if self.status.is_success() {
            let encryption = self.headers.get(ENCRYPTION);
            // MinIO confirms the key for a PUT, but not at the beginning of a multipart upload.
            let is_ignored = encryption.map_or(method == Method::PUT, |kind| kind != "aws:kms");
            if asks_for_kms && is_ignored {
                let predicate =
                    "ignores the KMS key: turn its server-side encryption on, or remove the key";
                return Err(Failure::lasting(predicate.to_owned()));
            }
            return Ok(self);
        }
        let (status, code) = (self.status.as_u16(), self.code());
        let answer = format!("{status} {code}");
        let answer = answer.trim_end();
        let has_no_bucket = matches!(&*code, "NoSuchBucket" | "ContainerNotFound");
        let is_write = method == Method::PUT || method == Method::POST;
        let predicate = match (status, &*code) {
            (404, "") if is_write => format!(
                "has no such bucket ({answer}): create it, or correct the URL and the endpoint"
            ),
            _ if has_no_bucket => {
                format!("has no such bucket ({answer}): create it, or correct the URL")
            }
            (304 | 404 | 409 | 412 | 416, _) => {
                self.body.clear();
                return Ok(self);
            }
            _ if self.misses_checksum() => format!(
                "demands a checksum ({answer}): if this lasts, use a bucket without Object Lock, or a store that takes SHA-256 checksums"
            ),
            (_, "RequestTimeTooSkewed") => {
                format!("refuses this machine's time ({answer}): set the clock")
            }
            (300..=399, _) | (_, "AuthorizationHeaderMalformed") => {
                format!("is in another place ({answer}): correct the region or the endpoint")
            }
            (401 | 403, _) | (_, "ExpiredToken" | "InvalidToken") => format!(
                "refuses the keys ({answer}): give keys that may read, write, list and delete there"
            ),
            (500, _) if asks_for_kms => {
                let fix = "check the key, and the store's own health";
                let predicate = format!("fails a request with the KMS key ({answer}): {fix}");
                return Err(Failure::transient(predicate));
            }
            (408 | 429 | 500 | 502..=504, _) | (_, "RequestTimeout") => {
                let predicate = format!("is unavailable ({answer}): check the store's own health");
                return Err(Failure::transient(predicate));
            }
            _ if asks_for_kms => format!(
                "refuses a request with the KMS key ({answer}): check the key, and the store's log"
            ),
            (501, _) => format!(
                "lacks a feature ({answer}): use a store that has create-if-absent and multipart uploads"
            ),
            _ => format!("refuses a request ({answer}): check the endpoint, and the store's log"),
        };
        Err(Failure::lasting(predicate))
    }

    /// Passes on only a success of a token service.
    fn judged_for(service: TokenService, answer: Result<Self, Failure>) -> Result<Self, Failure> {
        let failure = match answer {
            Ok(answer) if answer.status.is_success() => return Ok(answer),
            Ok(answer) => answer.refusal_of(service),
            Err(failure) if service.is_fallback() => Failure {
                predicate: format!("cannot be reached: {}", service.advice()),
                ..failure
            },
            Err(failure) => failure,
        };
        let (name, predicate) = (service.name(), failure.predicate);
        Err(Failure {
            predicate: format!("cannot be used without credentials, and {name} {predicate}"),
            ..failure
        })
    }

    fn refusal_of(&self, service: TokenService) -> Failure {
        let (status, code) = (self.status.as_u16(), self.code());
        let answer = format!("{status} {code}");
        let answer = answer.trim_end();
        match (status, &*code) {
            (408 | 429 | 500 | 502..=504, _) | (_, "Throttling" | "IDPCommunicationError") => {
                Failure::transient(format!("is unavailable ({answer}): check its own health"))
            }
            _ => Failure::lasting(format!("refuses them ({answer}): {}", service.advice())),
        }
    }

    /// Whether a bucket with Object Lock has refused an upload. The error's code does not tell.
    fn misses_checksum(&self) -> bool {
        self.status == StatusCode::BAD_REQUEST
            && self
                .beginning()
                .to_ascii_lowercase()
                .contains("content-md5")
    }

    fn beginning(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.body[..self.body.len().min(SEARCHED_BYTES)])
    }

    /// The provider's name for an error, or nothing.
    fn code(&self) -> String {
        const CODE_BYTES_MAX: usize = 64;
        let body = self.beginning();
        let of_entra = || Some(body.get(body.find("AADSTS")?..)?.split_once(':')?.0);
        let in_body = || Some(body.split_once("<Code>")?.1.split_once("</Code>")?.0);
        let in_header = self.headers.get("x-ms-error-code");
        let code = in_header.and_then(|code| code.to_str().ok());
        let is_word = |code: &&str| code.len() <= CODE_BYTES_MAX && crate::location::is_name(code);
        let code = code.or_else(in_body).or_else(of_entra).filter(is_word);
        code.unwrap_or_default().to_owned()
    }
}

impl Failure {
    fn lasting(predicate: String) -> Self {
        Self {
            predicate,
            is_transient: false,
        }
    }

    fn transient(predicate: String) -> Self {
        Self {
            predicate,
            is_transient: true,
        }
    }

    fn of_network(error: &(dyn std::error::Error + 'static)) -> Self {
        let innermost = std::iter::successors(Some(error), |&error| error.source()).last();
        let cause = one_line(&innermost.unwrap_or(error));
        if cause.contains("certificate") {
            return Self::lasting(format!(
                "has a certificate that is not trusted ({cause}): give its CA, and use a name that the certificate has"
            ));
        }
        Self::transient(format!(
            "cannot be reached ({cause}): check its endpoint and the network"
        ))
    }
}

async fn within<T>(
    limit: Duration,
    step: impl Future<Output = reqwest::Result<T>>,
) -> Result<T, Failure> {
    match timeout(limit, step).await {
        // A URL may have a signature in it.
        Ok(result) => result.map_err(|error| Failure::of_network(&error.without_url())),
        Err(_) => Err(Failure::transient(
            "does not answer in time: check its health and the network".to_owned(),
        )),
    }
}
