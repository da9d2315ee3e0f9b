//! The open transactions of a connection: what is to happen at each COMMIT.

use amqp_wire::ReplyCode;
use broker_queue::Outcome;
use broker_vhost::Front;
use broker_vhost::memory_charge::MemoryCharge;
use stomp_wire::Frame;

use crate::error::Error;

/// Open at once on one connection, as in RabbitMQ.
const TRANSACTIONS_MAX: usize = 16;

#[derive(Default)]
pub(crate) struct Transaction {
    id: Box<[u8]>,
    pub(crate) sends: Vec<Frame>,
    /// Each names its delivery by number.
    pub(crate) settlements: Vec<(u64, Outcome)>,
    bytes: usize,
}

pub(crate) struct Transactions {
    pub(crate) open: Vec<Transaction>,
    charge: MemoryCharge,
}

impl Transactions {
    pub(crate) fn new(front: &Front) -> Self {
        Self {
            open: Vec::new(),
            charge: MemoryCharge::of(&front.uncommitted_bytes),
        }
    }

    pub(crate) fn is_open(&self, id: &[u8]) -> bool {
        self.open.iter().any(|open| *open.id == *id)
    }

    pub(crate) fn begin(&mut self, front: &Front, id: &[u8]) -> Result<(), Error> {
        if self.is_open(id) {
            let detail = format!(
                "Transaction \"{}\" has begun already\n",
                String::from_utf8_lossy(id)
            );
            return Err(Error::new("Bad transaction", detail));
        }
        if self.open.len() >= TRANSACTIONS_MAX {
            let detail = format!("Too many concurrent transactions (limit {TRANSACTIONS_MAX})");
            return Err(Error::new("Transaction limit exceeded", detail));
        }
        self.open.push(Transaction {
            id: id.into(),
            ..Transaction::default()
        });
        self.grow(front, id, id.len()).map(drop)
    }

    pub(crate) fn add_send(
        &mut self,
        front: &Front,
        id: &[u8],
        frame: &Frame,
    ) -> Result<(), Error> {
        let transaction = self.grow(front, id, size_of::<Frame>() + frame.memory_bytes())?;
        transaction.sends.push(frame.detached());
        Ok(())
    }

    pub(crate) fn add_settlement(
        &mut self,
        front: &Front,
        id: &[u8],
        settlement: (u64, Outcome),
    ) -> Result<(), Error> {
        let transaction = self.grow(front, id, size_of_val(&settlement))?;
        transaction.settlements.push(settlement);
        Ok(())
    }

    /// Takes a transaction out. Its memory counts until the returned charge is dropped.
    pub(crate) fn end(
        &mut self,
        front: &Front,
        id: &[u8],
    ) -> Result<(Transaction, MemoryCharge), Error> {
        let transaction = self.open.swap_remove(self.find(id)?);
        let mut charge = MemoryCharge::of(&front.uncommitted_bytes);
        self.charge.remove(transaction.bytes);
        charge.add(transaction.bytes);
        Ok((transaction, charge))
    }

    fn find(&self, id: &[u8]) -> Result<usize, Error> {
        self.open
            .iter()
            .position(|open| *open.id == *id)
            .ok_or_else(|| {
                let detail = format!(
                    "Invalid transaction identifier: \"{}\"\n",
                    String::from_utf8_lossy(id)
                );
                Error::new("Bad transaction", detail)
            })
    }

    /// The limits are those of an AMQP channel: one for the connection, and one for the broker.
    fn grow(&mut self, front: &Front, id: &[u8], bytes: usize) -> Result<&mut Transaction, Error> {
        let index = self.find(id)?;
        let max = front.config.transaction_bytes_max;
        let total_max = front.uncommitted_bytes_max();
        let refusal = |of, max| {
            let text = format!(
                "the open transactions of this {of} hold more than {max} bytes; commit smaller ones"
            );
            Err(Error::coded(ReplyCode::PreconditionFailed, text))
        };
        if self.charge.own() + bytes > max {
            return refusal("connection", max);
        }
        if self.charge.total() + bytes > total_max {
            return refusal("broker", total_max);
        }
        self.charge.add(bytes);
        self.open[index].bytes += bytes;
        Ok(&mut self.open[index])
    }
}

/// The `transaction` header that BEGIN, COMMIT and ABORT must have.
pub(crate) fn id(frame: &Frame) -> Result<&[u8], Error> {
    frame.header("transaction").ok_or_else(|| {
        let detail = format!(
            "\"{}\" must include a 'transaction' header\n",
            frame.command.name()
        );
        Error::new("Missing transaction", detail)
    })
}
