use broker_net::Room;
use broker_partition::Roster;
use kafka_wire::Piece;
use prometheus_client::metrics::counter::Counter;
use tokio::io::{AsyncReadExt, duplex};

use super::{Outbox, Staleness};

#[test]
fn a_connection_gets_copies_only_after_more_stale_ranges_than_its_sent_ones_allow() {
    const RANGE_BYTES: usize = 1 << 20;
    for (sent, allowed) in [(0, 0), (3, 0), (8, 2), (1_000, 16)] {
        let mut staleness = Staleness::default();
        for _ in 0..sent {
            staleness.count_sent(RANGE_BYTES);
        }
        for _ in 0..allowed {
            staleness.count_stale(RANGE_BYTES);
        }
        assert!(staleness.allows_files(), "{sent}");
        staleness.count_stale(RANGE_BYTES);
        assert!(!staleness.allows_files(), "{sent}");
    }
}

#[tokio::test]
async fn a_piece_counts_whole_until_its_last_byte_is_taken() {
    let room = Room::new(1_000);
    let (mut broker, mut client) = duplex(90);
    let mut outbox = Outbox::new(&room, Roster::default().readers(), &Counter::default());
    let mut claim = room.claim();
    claim.set(100);
    let reply = |len| vec![Piece::Bytes(vec![1; len].into())];
    outbox.push(reply(100), Some(claim)).unwrap();
    outbox.push(reply(50), None).unwrap();
    assert_eq!(room.free_bytes(), 850);
    outbox.write_bytes(&mut broker).await.unwrap();
    assert_eq!((outbox.len(), room.free_bytes()), (60, 850));
    client.read_exact(&mut [0; 90]).await.unwrap();
    outbox.write_bytes(&mut broker).await.unwrap();
    assert!(outbox.is_empty());
    assert_eq!(room.free_bytes(), 1_000);
}

#[tokio::test]
async fn the_list_of_a_large_reply_is_freed_once_it_is_written() {
    let room = Room::new(10_000);
    let mut outbox = Outbox::new(&room, Roster::default().readers(), &Counter::default());
    let pieces = (0..1_000).map(|_| Piece::Bytes(vec![1_u8].into()));
    outbox.push(pieces.collect(), None).unwrap();
    while !outbox.is_empty() {
        outbox.write_bytes(&mut tokio::io::sink()).await.unwrap();
    }
    assert_eq!(outbox.pieces.capacity(), 0);
}
