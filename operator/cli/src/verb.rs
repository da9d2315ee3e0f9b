//! One file per verb: its arguments, and what it does with them.

pub(crate) mod amqp_user;
pub(crate) mod amqpctl;
pub(crate) mod broker;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod convert;
pub(crate) mod dlq;
pub(crate) mod export;
pub(crate) mod forward;
pub(crate) mod group;
pub(crate) mod ledger;
pub(crate) mod local;
pub(crate) mod operator;
pub(crate) mod pre_stop;
pub(crate) mod queue;
pub(crate) mod schema;
pub(crate) mod shard;
pub(crate) mod topic;
pub(crate) mod user;

use anyhow::Result;
use api::client::Admin;

use crate::access::{self, Api};
use crate::output::Format;

const ADMIN_DEFAULT: &str = "localhost:9644";

/// What every verb that asks a cluster takes.
#[derive(clap::Args, Debug)]
pub(crate) struct Target {
    #[command(flatten)]
    connection: Connection,
    /// How to print the answer
    #[arg(short, long, global = true, value_enum, default_value_t)]
    output: Format,
}

impl Target {
    fn admin(&self) -> Result<Admin> {
        self.connection.admin()
    }
}

/// The address of the admin API, and the login to it.
#[derive(clap::Args, Debug)]
struct Connection {
    /// Admin addresses of one or more brokers, separated by commas [default: localhost:9644]
    #[arg(long, global = true, env = "MILLRACE_ADMIN", value_delimiter = ',')]
    admin: Vec<String>,
    #[command(flatten)]
    access: access::Flags,
}

impl Connection {
    fn admin(&self) -> Result<Admin> {
        let access = self.access.access(Api::Admin)?;
        let mut addresses = self.admin.clone();
        if addresses.is_empty() {
            let of_directory = self.access.address(Api::Admin)?;
            addresses.push(of_directory.unwrap_or_else(|| ADMIN_DEFAULT.to_owned()));
        }
        for address in &mut addresses {
            *address = access::with_scheme(address, &access)?;
        }
        Ok(Admin::with_access(addresses, access)?)
    }
}

/// `key=value`, for clap.
fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("write key=value".to_owned()),
    }
}
