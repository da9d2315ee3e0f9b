//! The flags that say which cluster a verb asks, and how it prints the answer.

mod management;

use anyhow::Result;
use api::client::Admin;
use serde_json::Value;

pub(super) use self::management::ManagementAddress;
use crate::access::{self, Api, Endpoint};
use crate::output::Format;

const ADMIN_DEFAULT: &str = "localhost:9644";

/// What every verb that asks a cluster takes.
#[derive(clap::Args, Debug)]
pub(crate) struct Target {
    #[command(flatten)]
    pub(super) connection: Connection,
    /// How to print the answer
    #[arg(short, long, global = true, value_enum, default_value_t)]
    pub(super) output: Format,
}

impl Target {
    pub(super) fn admin(&self) -> Result<Admin> {
        self.connection.admin()
    }
}

/// The address of the admin API, and the login to it.
#[derive(clap::Args, Debug)]
pub(super) struct Connection {
    /// Admin addresses of one or more brokers, separated by commas [default: localhost:9644]
    #[arg(long, global = true, env = "MILLRACE_ADMIN", value_delimiter = ',')]
    pub(super) admin: Vec<String>,
    #[command(flatten)]
    pub(super) access: access::Flags,
}

impl Connection {
    pub(super) fn admin(&self) -> Result<Admin> {
        let Endpoint {
            mut addresses,
            access,
        } = self.access.endpoint(Api::Admin, &self.admin, &[])?;
        if addresses.is_empty() {
            addresses.push(ADMIN_DEFAULT.to_owned());
        }
        for address in &mut addresses {
            *address = access::with_scheme(address, &access)?;
        }
        Ok(Admin::with_access(addresses, access)?)
    }
}

/// `key=value`, for clap.
pub(super) fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("write key=value".to_owned()),
    }
}

/// `key=value`, where a JSON value keeps its type: `n=5` is a number, and `n="5"` is text. So is a number that JSON
/// would round or respell, such as a long id.
pub(super) fn typed_key_value(text: &str) -> Result<(String, Value), String> {
    let (key, text) = key_value(text)?;
    let value = match serde_json::from_str(&text) {
        Ok(Value::Number(number))
            if number.to_string() != text || (number.is_u64() && !number.is_i64()) =>
        {
            text.into()
        }
        Ok(value) => value,
        Err(_) => text.into(),
    };
    Ok((key, value))
}
