//! The answer to each request of S3's API. No object of a run is large enough for a multipart upload.

use std::collections::BTreeSet;
use std::ops::Range;

use jiff::fmt::rfc2822::DateTimePrinter;
use simulated_os::random;

use super::bucket::{Bucket, Object};
use super::http::{Request, Response};
use crate::check;

pub(super) fn answer(bucket: &mut Bucket, request: &Request) -> Response {
    let has = |name| request.query.contains_key(name);
    match request.method.as_str() {
        "GET" if has("list-type") => list(bucket, request),
        "GET" | "HEAD" => get(bucket, request),
        "PUT" if request.query.is_empty() => put(bucket, request),
        "POST" if has("delete") => delete(bucket, request),
        method => {
            let detail = format_args!("{method} {} {:?}", request.key, request.query);
            check::fail("the simulated store knows each request", detail);
            Response::new(501)
        }
    }
}

fn put(bucket: &mut Bucket, request: &Request) -> Response {
    if request.headers.contains_key("if-none-match") && bucket.get(&request.key).is_some() {
        return Response::new(412);
    }
    let version = bucket.put(&request.key, request.body.clone());
    Response::new(200).with_header("ETag", format_args!("\"{version}\""))
}

fn get(bucket: &mut Bucket, request: &Request) -> Response {
    if request.method == "GET" {
        bucket.note_read(&request.key);
    }
    let Some(object) = bucket.get(&request.key) else {
        return Response::new(404).with_body("<Error><Code>NoSuchKey</Code></Error>");
    };
    let bytes = object.served();
    let Some(range) = request.headers.get("range") else {
        return described(200, object).with_body(bytes);
    };
    let Range { start, end } = parse_range(range).expect("a range has both bounds");
    let (len, end) = (bytes.len(), end.min(bytes.len()));
    if start >= len {
        return Response::new(416);
    }
    let range = format!("bytes {start}-{}/{len}", end - 1);
    described(206, object)
        .with_header("Content-Range", range)
        .with_body(bytes.slice(start..end))
}

fn parse_range(header: &str) -> Option<Range<usize>> {
    let (first, last) = header.strip_prefix("bytes=")?.split_once('-')?;
    Some(first.parse().ok()?..last.parse::<usize>().ok()? + 1)
}

fn described(status: u16, object: &Object) -> Response {
    let date = DateTimePrinter::new().timestamp_to_rfc9110_string(&object.modified);
    Response::new(status)
        .with_header("ETag", format_args!("\"{}\"", object.version))
        .with_header("Last-Modified", date.expect("the year has four digits"))
}

/// A page may be short, as S3 allows.
fn list(bucket: &Bucket, request: &Request) -> Response {
    let value = |name| request.query.get(name).map_or("", String::as_str);
    let prefix = value("prefix");
    let after = value("continuation-token").max(value("start-after"));
    let mut found = bucket.list(prefix, after).peekable();
    let mut entries = String::new();
    if value("delimiter") == "/" {
        let folders = found.filter_map(|(key, _)| key[prefix.len()..].split_once('/'));
        for folder in BTreeSet::from_iter(folders.map(|(folder, _)| folder)) {
            entries +=
                &format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>");
        }
    } else {
        let mut last = after;
        for (key, object) in found.by_ref().take(*random::pick(&[30, 1_000, 1_000])) {
            let (modified, size) = (object.modified, object.bytes.len());
            entries += &format!(
                "<Contents><Key>{key}</Key><LastModified>{modified}</LastModified><Size>{size}</Size></Contents>"
            );
            last = key;
        }
        if found.peek().is_some() {
            entries += &format!("<NextContinuationToken>{last}</NextContinuationToken>");
        }
    }
    Response::new(200).with_body(format!("<ListBucketResult>{entries}</ListBucketResult>"))
}

fn delete(bucket: &mut Bucket, request: &Request) -> Response {
    let body = String::from_utf8_lossy(&request.body);
    let mut entries = String::new();
    for (key, _) in body
        .split("<Key>")
        .filter_map(|rest| rest.split_once("</Key>"))
    {
        if let Some(content) = bucket.remove(key) {
            check::count(format!("store: deleted {content:?}"));
        }
        entries += &format!("<Deleted><Key>{key}</Key></Deleted>");
    }
    Response::new(200).with_body(format!("<DeleteResult>{entries}</DeleteResult>"))
}
