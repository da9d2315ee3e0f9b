//! Replies with regions of files.

use std::io::{self, Write};
use std::os::fd::BorrowedFd;

use super::*;
use crate::{Part, Region};

const CONTENT: &[u8] = b"0123456789";

#[derive(Clone, Copy)]
enum Load {
    Succeeds,
    Fails,
    Hangs,
}

/// Sends the bytes below `sendable`, two at a time.
struct Fake {
    sendable: usize,
    load: Load,
}

impl Region for Fake {
    fn size_bytes(&self) -> usize {
        CONTENT.len()
    }

    fn send(&self, socket: BorrowedFd<'_>, skip: usize) -> io::Result<Option<usize>> {
        if skip >= self.sendable {
            return Ok(None);
        }
        let mut socket = std::net::TcpStream::from(socket.try_clone_to_owned()?);
        socket.write(&CONTENT[skip..skip + 2]).map(Some)
    }

    fn load(&self) -> BoxFuture<'static, Option<Bytes>> {
        match self.load {
            Load::Succeeds => std::future::ready(Some(Bytes::from_static(CONTENT))).boxed(),
            Load::Fails => std::future::ready(None).boxed(),
            Load::Hangs => std::future::pending().boxed(),
        }
    }
}

struct Regions;

impl Handler for Regions {
    fn call(&self, _from: BrokerId, _request: Bytes) -> BoxFuture<'static, Bytes> {
        std::future::ready(Bytes::from_static(b"copied")).boxed()
    }

    fn sends_files(&self) -> bool {
        true
    }

    fn call_with_files(&self, _from: BrokerId, request: Bytes) -> BoxFuture<'static, Vec<Part>> {
        let (sendable, load) = match request.as_ref() {
            b"whole" => (10, Load::Fails),
            b"stale" => (4, Load::Succeeds),
            b"gone" => (4, Load::Fails),
            _ => (4, Load::Hangs),
        };
        let parts = vec![
            Part::Bytes(Bytes::from_static(b"<")),
            Part::File(Box::new(Fake { sendable, load })),
            Part::Bytes(Bytes::from_static(b">")),
        ];
        std::future::ready(parts).boxed()
    }
}

#[tokio::test]
async fn a_region_is_sent_or_loaded_or_zeroed_and_the_connection_stays() {
    let ((a, _), (b, address)) = (mesh(A, "c").await, mesh(B, "c").await);
    b.serve(Service::Replica, Arc::new(Regions));
    a.set_peers(BTreeMap::from([(B, address)]));
    await_alive(&a, B, true).await;
    let (whole, zeroed) = ("<0123456789>", "<0123\0\0\0\0\0\0>");
    for (request, expected) in [
        ("stale", whole),
        ("gone", zeroed),
        ("slow", zeroed),
        ("whole", whole),
    ] {
        let reply = a.call(B, Service::Replica, Bytes::from(request)).await;
        assert_eq!(reply, Ok(Bytes::from(expected)), "{request}");
    }
    assert_eq!(a.last_loss(B), None);
    let local = b.call(B, Service::Replica, Bytes::new()).await;
    assert_eq!(local, Ok(Bytes::from("copied")));
}

/// Replies with each byte of the request as a part, and an empty part after it.
struct Scattered;

impl Handler for Scattered {
    fn call(&self, _from: BrokerId, _request: Bytes) -> BoxFuture<'static, Bytes> {
        std::future::ready(Bytes::new()).boxed()
    }

    fn sends_files(&self) -> bool {
        true
    }

    fn call_with_files(&self, _from: BrokerId, request: Bytes) -> BoxFuture<'static, Vec<Part>> {
        let pieces = (0..request.len()).flat_map(|at| [request.slice(at..=at), Bytes::new()]);
        let parts: Vec<Part> = pieces.map(Part::Bytes).collect();
        std::future::ready(parts).boxed()
    }
}

#[tokio::test]
async fn a_reply_may_have_more_parts_than_one_write_takes() {
    let ((a, _), (b, address)) = (mesh(A, "c").await, mesh(B, "c").await);
    b.serve(Service::Replica, Arc::new(Scattered));
    a.set_peers(BTreeMap::from([(B, address)]));
    await_alive(&a, B, true).await;
    let request = Bytes::from(CONTENT.repeat(500));
    let reply = a.call(B, Service::Replica, request.clone()).await;
    assert_eq!(reply, Ok(request));
}
