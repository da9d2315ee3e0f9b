//! Sockets of the fronts and of the mesh: binding, accepting within limits, TLS, the HTTP server, and the memory that
//! connections share.
//!
//! Knows addresses, connections and certificates. Knows no user and no message protocol.
#![deny(unsafe_code)]

mod certificate;
mod connections;
pub mod http;
mod listener;
mod pending;
mod proxy;
mod room;
pub mod socket;
mod stream;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod tls;
mod transport;

pub use certificate::Certificate;
pub use connections::{Bounds, Connections, Permit};
pub use listener::{BindError, accept, bind};
pub use pending::{PendingLogin, PendingLogins};
pub use proxy::Proxies;
pub use room::{Claim, Progress, Room};
pub use stream::{Reader, Stream, Writer};
pub use transport::Transport;
