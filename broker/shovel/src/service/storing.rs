//! Turns a given parameter into the stored one: checks it, names its author and seals its passwords.

use broker_auth::Author;
use broker_outbound::{ClientTls, Error};
use futures::future::BoxFuture;
use machine::metadata::link::{LEVEL, Sealed};
use machine::value::Value;

use super::Shovels;
use crate::client::Uri;
use crate::parameter::{self, Checked, Passwords, Record, SHOVEL};

/// No text has a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("{0}")]
    Invalid(String),
    /// A later attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
}

impl Shovels {
    /// The value to store for a parameter of one of [`parameter::COMPONENTS`]. It equals the stored value if nothing has changed,
    /// so a definitions file that each broker loads restarts nothing.
    pub fn prepare<'a>(
        &'a self,
        [vhost, component, name]: [&'a str; 3],
        given: &'a Value,
        author: Author,
    ) -> BoxFuture<'a, Result<Value, Refused>> {
        Box::pin(async move {
            let image = self.0.metadata.image();
            if image.level < LEVEL {
                return Err(Refused::Invalid(format!(
                    "a {component} needs millrace.version {}; raise it when every broker runs this release",
                    LEVEL.0
                )));
            }
            let checked = parameter::check(component, name, given).map_err(Refused::Invalid)?;
            if !checked.is_paused {
                let reach = self.check_reach(vhost, component, &checked, &author).await;
                reach.map_err(Refused::Invalid)?;
            }
            let of_vhost = image.vhosts.get(vhost);
            let before = of_vhost.and_then(|of| of.parameters.get(component)?.get(name));
            let before = before.and_then(parameter::split).map(|(_, record)| record);
            let context = parameter::sealing_context(vhost, component, name);
            let passwords = self.seal(&context, &checked, before).await;
            let passwords = passwords.map_err(|error| Refused::Unavailable(error.to_string()))?;
            Ok(parameter::stored(
                checked.value,
                &Record { author, passwords },
            ))
        })
    }

    /// Refuses early what could never connect. Each connection is checked again.
    async fn check_reach(
        &self,
        vhost: &str,
        component: &str,
        checked: &Checked,
        author: &Author,
    ) -> Result<(), String> {
        let login = self.0.security.log_in_as(author).await?;
        let check_entry = |vhost: &str| match login.enters(&self.0.metadata.image(), vhost) {
            true => Ok(()),
            false => Err(format!(
                "user \"{}\" may not connect to vhost \"{vhost}\"",
                author.name
            )),
        };
        for endpoint in &checked.endpoints {
            if component != SHOVEL {
                check_entry(vhost)?;
            }
            if let Some(ca) = &endpoint.ca {
                ClientTls::new(Some(ca), None).map_err(|error| error.to_string())?;
            }
            for uri in &endpoint.uris {
                let default = if component == SHOVEL { "/" } else { vhost };
                match &uri.host {
                    None => check_entry(uri.vhost.as_deref().unwrap_or(default))?,
                    Some(host) => match self.0.network.outbound.allows(host, uri.port) {
                        Ok(()) | Err(Error::Held) => {}
                        Err(error) => return Err(error.to_string()),
                    },
                }
            }
        }
        Ok(())
    }

    /// A URI that comes without its password keeps the stored one, so a value that was read from the API can be put back.
    async fn seal(
        &self,
        context: &str,
        checked: &Checked,
        before: Option<Record>,
    ) -> Result<Option<Sealed>, Error> {
        let uris = || (checked.endpoints.iter()).flat_map(|endpoint| &endpoint.uris);
        let opened = match &before {
            Some(record) => self.open(context, record).await,
            None => Ok(Passwords::new()),
        };
        let known = match opened {
            Ok(known) => known,
            Err(error @ Error::KeyAway(_)) if uris().any(Uri::lacks_password) => return Err(error),
            Err(_) => Passwords::new(),
        };
        let password = |uri: &Uri| {
            let password = (uri.password.as_ref()).or_else(|| known.get(&uri.without_password));
            Some((uri.without_password.clone(), password?.clone()))
        };
        let remote = uris().filter(|uri| uri.host.is_some());
        let passwords: Passwords = remote.filter_map(password).collect();
        if passwords.is_empty() {
            return Ok(None);
        }
        if passwords == known {
            return Ok(before.and_then(|record| record.passwords));
        }
        let plain = serde_json::to_vec(&passwords).unwrap_or_default();
        self.0
            .network
            .outbound
            .seal(context, &plain)
            .await
            .map(Some)
    }

    pub(crate) async fn open(&self, context: &str, record: &Record) -> Result<Passwords, Error> {
        let Some(sealed) = &record.passwords else {
            return Ok(Passwords::new());
        };
        let plain = self.0.network.outbound.open(context, sealed).await?;
        serde_json::from_slice(&plain).map_err(|_| Error::NoKey)
    }
}
