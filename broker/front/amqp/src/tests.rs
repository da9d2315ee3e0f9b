//! The front over real sockets and real classic queues, with metadata in memory.

mod bursts;
mod channels;
mod closing;
mod coalescing;
mod consumers;
mod errors;
mod exchanges;
mod limits;
mod messages;
mod pressure;
mod replies;
mod requeues;
mod slow;

use crate::testing::Fixture;
use crate::testing::client::{self, Client};
use broker_vhost::Config;
