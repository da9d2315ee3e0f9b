//! Authentication and authorization for every front: one user store, passwords, SASL, tokens, certificate names, ACLs and
//! the audit log. Knows no wire protocol.
//!
//! [`Settings`] are read with the configuration. [`Listeners`] load their certificates before anything else starts.
//! [`Security`] joins them with the metadata, and is what the fronts call.
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod attempts;
pub mod audit;
mod decision;
pub mod delegation;
mod grants;
mod jwks;
pub mod jwt;
mod listener;
mod login;
mod logins;
mod metrics;
pub mod oidc;
pub mod password;
mod permissions;
pub mod principal;
mod rights;
pub mod sasl;
pub mod scram;
mod security;
mod settings;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod throttle;
pub mod topics;
mod users;

pub use attempts::{Attempts, Outcomes};
pub use listener::{Bound, Listener, Listeners, Origin};
pub use login::{Login, Proof};
pub use logins::{Logins, UsersError};
pub use machine::metadata::security::Author;
pub use permissions::Permissions;
pub use rights::{Rights, scope_action};
pub use security::{
    Resumed, Security, SessionCookies, SessionLogin, SessionRefused, SessionToken, StartError,
    Unauthenticated,
};
pub use settings::{AdminPlaintext, Limits, Settings};
pub use users::{InvalidUsers, Users, algorithm_of, hashed, is_hash, is_password, users_file_line};
