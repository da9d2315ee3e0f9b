//! HTTP/1.1 with the bucket in the path, and a length for each body.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};

use bytes::Bytes;
use percent_encoding::percent_decode_str;
use simulated_os::net::Stream;

pub(super) struct Request {
    pub(super) method: String,
    pub(super) bucket: String,
    /// Empty for a request to the bucket itself.
    pub(super) key: String,
    pub(super) query: BTreeMap<String, String>,
    /// By their names in lower case.
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: Bytes,
}

pub(super) struct Response {
    status: u16,
    headers: String,
    body: Bytes,
}

impl Request {
    /// `None` if the connection ends first. A client sends its next request only after the answer.
    pub(super) async fn read(stream: &Stream) -> Option<Self> {
        let mut bytes = Vec::new();
        loop {
            bytes.extend(stream.read().await.ok().filter(|part| !part.is_empty())?);
            if let Some(request) = Self::parse(&bytes) {
                return Some(request);
            }
        }
    }

    /// `None` while the request is not whole.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut headers = [httparse::EMPTY_HEADER; 32];
        let mut head = httparse::Request::new(&mut headers);
        let httparse::Status::Complete(len) = head.parse(bytes).expect("the client speaks HTTP")
        else {
            return None;
        };
        let pair = |header: &httparse::Header<'_>| {
            let value = String::from_utf8_lossy(header.value);
            (header.name.to_ascii_lowercase(), value.into_owned())
        };
        let headers: BTreeMap<_, _> = head.headers.iter().map(pair).collect();
        let body_len = headers
            .get("content-length")
            .map_or(Ok(0), |length| length.parse());
        let body = bytes[len..].get(..body_len.expect("a length is a number"))?;
        let target = head.path?.trim_start_matches('/');
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
        Some(Self {
            method: head.method?.to_owned(),
            bucket: bucket.to_owned(),
            key: percent_decode_str(key).decode_utf8_lossy().into_owned(),
            query: (form_urlencoded::parse(query.as_bytes()).into_owned()).collect(),
            headers,
            body: Bytes::copy_from_slice(body),
        })
    }
}

impl Response {
    pub(super) fn new(status: u16) -> Self {
        Self {
            status,
            headers: String::new(),
            body: Bytes::new(),
        }
    }

    pub(super) fn with_header(mut self, name: &str, value: impl Display) -> Self {
        write!(self.headers, "{name}: {value}\r\n").expect("a string grows");
        self
    }

    pub(super) fn with_body(self, body: impl Into<Bytes>) -> Self {
        let body = body.into();
        Self { body, ..self }
    }

    pub(super) fn encode(&self, request: &Request) -> Vec<u8> {
        let (status, headers, len) = (self.status, &self.headers, self.body.len());
        let head = format!("HTTP/1.1 {status} \r\n{headers}Content-Length: {len}\r\n\r\n");
        let body = if request.method == "HEAD" { 0 } else { len };
        [head.as_bytes(), &self.body[..body]].concat()
    }
}
