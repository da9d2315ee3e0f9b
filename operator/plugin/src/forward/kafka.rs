//! Relays one Kafka connection, frame by frame.
//!
//! A broker answers the requests of a connection in their order. A queue therefore tells which request a response
//! belongs to.

use std::io;

use bytes::Bytes;
use kafka_wire::frame::FRAME_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufWriter, split};
use tokio::sync::mpsc;

use super::relay::{Stream, both_ways};
use super::rewrite::{self, Expected};

#[cfg(test)]
mod tests;

/// The client is not read while this many requests are unanswered.
const IN_FLIGHT_MAX: usize = 4096;
/// A fetch response may exceed the limit of requests.
const RESPONSE_BYTES_MAX: usize = 1 << 30;

pub(super) async fn relay(
    client: impl Stream,
    broker: impl Stream,
    port_of: impl Fn(i32) -> io::Result<u16>,
) -> io::Result<()> {
    let (mut from_client, to_client) = split(client);
    let (mut from_broker, to_broker) = split(broker);
    let (mut to_client, mut to_broker) = (BufWriter::new(to_client), BufWriter::new(to_broker));
    let (asked, mut unanswered) = mpsc::channel(IN_FLIGHT_MAX);
    let requests = async {
        while let Some(frame) = read_frame(&mut from_client, FRAME_BYTES_MAX).await? {
            if let Some(expected) = rewrite::expected(frame.clone()) {
                asked.send(expected).await.map_err(io::Error::other)?;
            }
            write_frame(&mut to_broker, &frame).await?;
        }
        to_broker.shutdown().await
    };
    let responses = async {
        while let Some(frame) = read_frame(&mut from_broker, RESPONSE_BYTES_MAX).await? {
            let expected = unanswered.try_recv().unwrap_or(Expected::Opaque);
            let frame = rewrite::response(frame, expected, &port_of).map_err(io::Error::other)?;
            write_frame(&mut to_client, &frame).await?;
        }
        Ok(())
    };
    both_ways(requests, responses).await
}

/// `None` at the end of the stream. Memory grows with the bytes that arrive, not with the announced length.
async fn read_frame(
    from: &mut (impl AsyncRead + Unpin),
    bytes_max: usize,
) -> io::Result<Option<Bytes>> {
    let length = match from.read_u32().await {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        other => u64::from(other?),
    };
    if length > bytes_max as u64 {
        return Err(io::Error::other(format!(
            "a Kafka frame of {length} bytes exceeds the limit of {bytes_max}; check that the client speaks Kafka"
        )));
    }
    let mut frame = Vec::new();
    from.take(length).read_to_end(&mut frame).await?;
    Ok((frame.len() as u64 == length).then(|| frame.into()))
}

async fn write_frame(to: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    let length = i32::try_from(frame.len()).map_err(io::Error::other)?;
    to.write_i32(length).await?;
    to.write_all(frame).await?;
    to.flush().await
}
