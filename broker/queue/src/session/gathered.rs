//! What a session has for one host, until its next flush.

use crate::links::Host;
use crate::protocol::{Op, Outcome, Request};

pub(super) struct Gathered {
    pub(super) host: Host,
    /// Of the routes that named the host. A request for a queue's new home must not overtake one for its old home.
    pub(super) version: u64,
    pub(super) requests: Vec<Request>,
    /// Of the messages that are published.
    pub(super) bytes: usize,
}

impl Gathered {
    /// Acknowledgements, or rejections, that a consumer sends one by one become one request: the queue then looks once
    /// for what to deliver next, and a shard replicates a list of numbers.
    pub(super) fn push(&mut self, mut request: Request, bytes: usize) {
        self.bytes += bytes;
        if let Some(last) = self.requests.last_mut()
            && let Some((how, positions)) = given_up(last)
            && let Some((next, more)) = given_up(&mut request)
            && how == next
        {
            positions.append(more);
        } else {
            self.requests.push(request);
        }
    }
}

/// By whom and how, and what. A consumer has one queue. What goes back to it is left alone: it may be delivered again
/// before the next one does.
fn given_up(request: &mut Request) -> Option<((u32, Outcome), &mut Vec<u64>)> {
    match &mut request.op {
        Op::Settle {
            consumer,
            positions,
            outcome: outcome @ (Outcome::Ack | Outcome::Reject),
        } => Some(((*consumer, *outcome), positions)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settle(consumer: u32, positions: &[u64], outcome: Outcome) -> Request {
        let positions = positions.to_vec();
        let op = Op::Settle {
            consumer,
            positions,
            outcome,
        };
        Request { queue: 1, op }
    }

    #[test]
    fn only_what_one_consumer_gives_up_alike_in_a_row_is_joined() {
        let mut gathered = Gathered {
            host: Host::Driver(0),
            version: 0,
            requests: vec![settle(1, &[1], Outcome::Ack)],
            bytes: 0,
        };
        let apart = [
            settle(2, &[3], Outcome::Ack),
            settle(2, &[4], Outcome::Requeue),
            settle(2, &[5], Outcome::Requeue),
            settle(2, &[6], Outcome::Ack),
            settle(2, &[7], Outcome::Reject),
        ];
        gathered.push(settle(1, &[2], Outcome::Ack), 0);
        for request in apart.clone() {
            gathered.push(request, 0);
        }
        assert_eq!(gathered.requests[0], settle(1, &[1, 2], Outcome::Ack));
        assert_eq!(gathered.requests[1..], apart);
    }
}
