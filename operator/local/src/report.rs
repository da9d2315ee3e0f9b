//! What local mode says on its standard output: one table of what was done, row by row as it is
//! done, then the addresses.

use std::io::{self, Write};

use api::escape;
use crds::broker_cluster::BrokerClusterSpec;
use operator::cluster::client_access::has_console;
use operator::cluster::plugins::uri_entry;

use super::layout::{Layout, has_guest};
use super::plugins::purpose;
use super::security::{ADMINISTRATOR, CA, Plain, Settings};

#[cfg(test)]
mod tests;

/// Widest name that keeps its column; a longer one shifts the rest of its row.
const NAME_WIDTH_MAX: usize = 40;

/// Prints rows as they come. A line that cannot be printed is lost and nothing stops for it: the
/// reader of the pipe may have gone.
pub(super) struct Report<W> {
    out: W,
    name_width: usize,
    total: usize,
    done: usize,
}

impl<W: Write> Report<W> {
    pub(super) fn new(out: W) -> Self {
        Self {
            out,
            name_width: 0,
            total: 0,
            done: 0,
        }
    }

    /// A sentence on a line of its own.
    pub(super) fn say(&mut self, text: impl std::fmt::Display) {
        self.print(format_args!("{}\n", escape::line(&text.to_string())));
    }

    /// Opens a table of `total` rows whose names are `names`.
    pub(super) fn table<'a>(&mut self, names: impl Iterator<Item = &'a str>) {
        let lengths: Vec<usize> = names.map(str::len).collect();
        self.total = lengths.len();
        self.done = 0;
        let widest = lengths.into_iter().max().unwrap_or_default();
        self.name_width = widest.clamp("NAME".len(), NAME_WIDTH_MAX);
        if self.total > 0 {
            self.line(["", "KIND", "NAME", "RESULT", "DETAIL"]);
        }
    }

    /// The next row, with its place in the total.
    pub(super) fn row(&mut self, kind: &str, name: &str, result: &str, detail: &str) {
        self.done += 1;
        let progress = format!("{}/{}", self.done, self.total);
        self.line([&progress, kind, name, result, detail]);
    }

    /// What other machines can do without a login, or with a password that everybody knows.
    pub(super) fn exposure(&mut self, layout: &Layout, spec: Option<&BrokerClusterSpec>) {
        let fix = match (&layout.security, layout.plain()) {
            (None, _) => Some("add --tls"),
            (_, Plain::Kept) => Some("remove keepPlainListeners"),
            _ => None,
        };
        if let Some(fix) = fix.filter(|_| layout.reach.is_exposed()) {
            self.say(format_args!(
                "warning: Kafka and the schema registry ask for no login, and other machines can reach them; {fix}"
            ));
        }
        if layout.plain() == Plain::Amqp && layout.reach.is_exposed() {
            self.say("warning: AMQP takes passwords without TLS, and other machines can reach it; remove the listener with InsecurePlaintext");
        }
        if layout.plain() != Plain::Kept && layout.reach.is_exposed() {
            for listener in layout.plain_plugin_listeners() {
                self.say(format_args!(
                    "warning: {} takes passwords without TLS, and other machines can reach it; remove the listener with InsecurePlaintext",
                    listener.purpose
                ));
            }
        }
        if layout.admits_remote_guest(spec) {
            self.say("warning: the user guest has the default password, and can log in from other machines; add --tls");
        }
    }

    /// Where clients find the brokers.
    pub(super) fn endpoints(&mut self, layout: &Layout, spec: Option<&BrokerClusterSpec>) {
        self.print(format_args!("\n"));
        let (http, host) = (layout.http_scheme(), layout.reach.host());
        for i in 0..layout.brokers {
            let [kafka, amqp, admin, _, management] = layout.main_ports().of(i);
            let zone = Layout::zone(i);
            self.print(format_args!(
                "broker {i}  {zone}  Kafka {host}:{kafka}  AMQP {host}:{amqp}  \
                 admin {http}://localhost:{admin}  RabbitMQ management {http}://{host}:{management}\n"
            ));
        }
        match layout.registry_urls().join(",").as_str() {
            "" => self.print(format_args!(
                "\nSchema registry: not served (--no-registry, or its port is in use)\n"
            )),
            urls => self.print(format_args!("\nSchema registry: {urls}\n")),
        }
        self.plugins(layout);
        if spec.is_none_or(has_console) {
            self.console(layout, spec);
        }
        if let Some(security) = &layout.security {
            return self.secured(layout, security);
        }
        let [kafka, amqp] = ["KAFKA", "AMQP"].map(|name| layout.addresses(name).join(","));
        self.print(format_args!(
            "\nKafka bootstrap: {kafka}\nAMQP:            {}\nData:            {}\n\
             Stop with Ctrl-C.\n",
            amqp.split(',')
                .next()
                .map(|a| format!("amqp://guest:guest@{a}/"))
                .unwrap_or_default(),
            layout.data.display(),
        ));
    }

    fn plugins(&mut self, layout: &Layout) {
        for (plugin, port) in &layout.plugins {
            let (label, name) = (format!("{}:", purpose(*plugin)), plugin.kind());
            let uri = |address: &String| uri_entry(*plugin, layout.security.is_some(), address).1;
            let value = match port {
                Ok(_) => Vec::from_iter(layout.addresses(name).iter().map(uri)).join(","),
                Err(reason) => format!(
                    "not served, because {reason}; choose another with --port {}=PORT",
                    name.to_lowercase()
                ),
            };
            self.say(format_args!("{label:<16} {value}"));
        }
    }

    fn console(&mut self, layout: &Layout, spec: Option<&BrokerClusterSpec>) {
        let login = match &layout.security {
            Some(security) if security.generates_administrator => {
                let file = layout.user_dir(ADMINISTRATOR).join("password");
                format!("{ADMINISTRATOR}, with the password in {}", file.display())
            }
            None if has_guest(spec) => "guest, with the password guest".to_owned(),
            _ => "a user of the management API".to_owned(),
        };
        let (http, [.., port]) = (layout.http_scheme(), layout.main_ports().of(0));
        let host = layout.reach.host();
        self.say(format_args!(
            "Console:         {http}://{host}:{port}/console/  log in as {login}"
        ));
    }

    /// Names the files that hold the administrator's password, and never the password.
    fn secured(&mut self, layout: &Layout, security: &Settings) {
        let mechanisms: Vec<&str> = security.spec.mechanisms.iter().map(|m| m.name()).collect();
        let kafka = layout.addresses("KAFKA").join(",");
        let name = if security.generates_administrator {
            ADMINISTRATOR
        } else {
            "NAME"
        };
        let dir = layout.user_dir(name).display().to_string();
        let mtls = layout.kafka_mtls_addresses();
        self.say("");
        for (label, value) in [
            (
                "Kafka bootstrap:",
                Some(format!("{kafka}  SASL_SSL with {}", mechanisms.join(", "))),
            ),
            (
                "Kafka, mutual TLS:",
                mtls.map(|addresses| format!("{addresses}  SSL")),
            ),
            (
                "AMQP:",
                Some(format!(
                    "amqps://{}:{}/",
                    layout.reach.host(),
                    layout.main_ports().amqp
                )),
            ),
            ("CA:", Some(layout.tls_dir().join(CA).display().to_string())),
            (
                "User:",
                Some(format!("{name}, with the password in {dir}/password")),
            ),
            (
                "Kafka's tools:",
                Some(format!("--command-config {dir}/client.properties")),
            ),
            ("millrace:", Some(format!("--credentials {dir}"))),
            ("Data:", Some(layout.data.display().to_string())),
        ] {
            if let Some(value) = value {
                self.say(format_args!("{label:<18} {value}"));
            }
        }
        for listener in layout.plain_listeners() {
            let (purpose, addresses) = (listener.purpose, layout.addresses_of(&listener).join(","));
            self.say(format_args!("Without TLS:       {addresses}  {purpose}"));
        }
        self.say("Stop with Ctrl-C.");
    }

    fn line(&mut self, [progress, kind, name, result, detail]: [&str; 5]) {
        let width = self.name_width;
        let text = format!("{progress:>7}  {kind:<13}  {name:<width$}  {result:<9}  {detail}");
        self.say(text.trim_end());
    }

    fn print(&mut self, text: std::fmt::Arguments<'_>) {
        let printed: io::Result<()> = self.out.write_fmt(text).and_then(|()| self.out.flush());
        if let Err(error) = printed {
            tracing::debug!(%error, "nobody reads the report");
        }
    }
}
