use std::sync::Arc;

use bytes::Bytes;

use super::{Mailbox, Waiting, kept_bytes};
use crate::budget::Budget;
use crate::message::Message;
use crate::protocol::{Delivered, Response};

#[test]
fn deliveries_count_until_whoever_took_them_lets_go() {
    let budget = Arc::new(Budget::new(1 << 20));
    let mailbox = Mailbox::new(budget.clone());
    let message = crate::Packed::from(&Message {
        body: Bytes::from(vec![0; 1_000]),
        ..Message::default()
    });
    let bytes = message.memory_bytes();
    let delivered = Delivered {
        acquired_count: 0,
        position: 0,
        redelivered: false,
        delivery_count: 0,
        message,
    };
    let other = Delivered {
        message: (&delivered.message.unpack()).into(),
        ..delivered
    };
    let deliveries = vec![delivered, other];
    mailbox.put([Response::Deliver {
        consumer: 1,
        deliveries,
    }]);
    assert_eq!(budget.used_bytes(), 2 * bytes);
    let taken = mailbox.try_take();
    assert_eq!(budget.used_bytes(), 2 * bytes);
    drop(taken);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn a_small_delivery_does_not_keep_a_large_neighbour_uncounted() {
    let budget = Arc::new(Budget::new(1 << 20));
    let mailbox = Mailbox::new(budget.clone());
    let mut packer = crate::pack::Packer::default();
    for bytes in [10, 16_000] {
        packer.push(&crate::testing::message(&"x".repeat(bytes)));
    }
    let small = packer.seal().into_iter().map(|pack| pack.get(0));
    let deliveries = small.map(|message| Delivered {
        acquired_count: 0,
        position: 0,
        redelivered: false,
        delivery_count: 0,
        message,
    });
    mailbox.put([Response::Deliver {
        consumer: 1,
        deliveries: deliveries.collect(),
    }]);
    let [
        Waiting {
            response: Response::Deliver { deliveries, .. },
            ..
        },
    ] = &mailbox.try_take()[..]
    else {
        panic!("one delivery waits");
    };
    let kept = kept_bytes(deliveries.iter().map(|d| &d.message));
    assert!(
        (10..1_000).contains(&kept) && kept == budget.used_bytes(),
        "{kept}"
    );
}

#[test]
fn a_large_message_counts_once_until_its_last_consumer_lets_go() {
    let budget = Arc::new(Budget::new(1 << 30));
    let message = Message {
        body: Bytes::from(vec![0; 1 << 20]),
        ..Message::default()
    };
    let bytes = crate::Packed::from(&message).memory_bytes();
    let take = |position| {
        let mailbox = Mailbox::new(budget.clone());
        let delivered = Delivered {
            acquired_count: 0,
            position,
            redelivered: false,
            delivery_count: 0,
            message: (&message).into(),
        };
        mailbox.put([Response::Deliver {
            consumer: 1,
            deliveries: vec![delivered; 2],
        }]);
        mailbox.try_take()
    };
    let mut taken: Vec<Vec<Waiting>> = (0..60).map(take).collect();
    while let Some(last) = taken.pop() {
        assert_eq!(budget.used_bytes(), bytes);
        let for_the_window = last[0].share.as_ref().map(|charge| charge.bytes());
        assert_eq!(for_the_window, Some(2 * bytes));
    }
    assert_eq!(budget.used_bytes(), 0);
}
