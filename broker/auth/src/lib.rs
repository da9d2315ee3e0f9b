//! Users and logins: the users file, password hashes and counts of login attempts. No protocol is known here.
#![deny(unsafe_code)]

mod attempts;
mod login;
mod logins;
mod users;

pub use attempts::{Attempts, Outcomes};
pub use login::{Login, identify};
pub use logins::{Logins, UsersError};
pub use users::{InvalidUsers, Users, algorithm_of, hashed, is_hash, users_file_line};
