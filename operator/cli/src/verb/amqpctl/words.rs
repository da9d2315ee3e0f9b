//! A command line as `rabbitmqctl` takes it: options stand anywhere.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail};

use super::formatter::Formatter;
use crate::output;

/// Options with a value: as written, and what they are called here. Nodes are not chosen: every broker answers
/// for the cluster.
const VALUED: [(&str, &str); 15] = [
    ("-n", "node"),
    ("--node", "node"),
    ("-p", "vhost"),
    ("--vhost", "vhost"),
    ("-t", "timeout"),
    ("--timeout", "timeout"),
    ("--priority", "priority"),
    ("--apply-to", "apply-to"),
    ("--default-queue-type", "default-queue-type"),
    ("--formatter", "formatter"),
    ("--format", "format"),
    ("--per-connection-delay", "delay"),
    ("--limit", "limit"),
    ("--erlang-cookie", "cookie"),
    ("--script-name", "script"),
];

const FLAGS: [(&str, &str); 17] = [
    ("-h", "help"),
    ("-?", "help"),
    ("--help", "help"),
    ("-q", "quiet"),
    ("--quiet", "quiet"),
    ("-s", "silent"),
    ("--silent", "silent"),
    ("--no-table-headers", "bare"),
    ("-l", "longnames"),
    ("--longnames", "longnames"),
    ("-e", "if-empty"),
    ("--if-empty", "if-empty"),
    ("-u", "if-unused"),
    ("--if-unused", "if-unused"),
    ("--online", "online"),
    ("--offline", "offline"),
    ("--local", "local"),
];

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Words {
    plain: Vec<String>,
    options: BTreeMap<&'static str, String>,
    pub(super) formatter: Formatter,
}

impl Words {
    /// # Errors
    /// An option that is not known, or that lacks its value; a formatter that is not known.
    pub(super) fn read(words: impl IntoIterator<Item = String>) -> Result<Self> {
        let mut read = Self::default();
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            if word == "--" {
                read.plain.extend(words);
                break;
            }
            let (option, given) = match word.split_once('=') {
                Some((option, given)) if option.starts_with("--") => (option, Some(given)),
                _ => (&*word, None),
            };
            let named = |of: &[(&str, &'static str)]| {
                let found = of.iter().find(|(written, _)| *written == option);
                found.map(|(_, name)| *name)
            };
            if let Some(name) = named(&VALUED) {
                let value = given.map(str::to_owned).or_else(|| words.next());
                let value = value.with_context(|| format!("{option} needs a value"))?;
                read.options.insert(name, value);
            } else if let Some(name) = named(&FLAGS) {
                read.options.insert(name, String::new());
            } else if option.starts_with('-') && option.len() > 1 {
                bail!(
                    "{option} is no option here; options of millrace come before the verb; write -- before words that begin with a dash"
                );
            } else {
                read.plain.push(word);
            }
        }
        if let Some(name) = read.option("formatter") {
            read.formatter = Formatter::named(name)?;
        }
        Ok(read)
    }

    /// The verb, and what follows it.
    pub(super) fn split_verb(&self) -> Option<(&str, Vec<&str>)> {
        let (verb, arguments) = self.plain.split_first()?;
        // A shell that quotes nothing passes an empty word.
        (!verb.is_empty()).then(|| (&**verb, arguments.iter().map(|word| &**word).collect()))
    }

    pub(super) fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(|value| &**value)
    }

    pub(super) fn has(&self, flag: &str) -> bool {
        self.options.contains_key(flag)
    }

    pub(super) fn vhost(&self) -> &str {
        self.option("vhost").unwrap_or("/")
    }

    /// Tells what is being done, unless asked to be quiet or the output is for a program.
    pub(super) fn say(&self, text: &str) -> Result<()> {
        if self.has("quiet") || self.has("silent") || self.formatter != Formatter::Table {
            return Ok(());
        }
        output::print(&format!("{}\n", api::escape::line(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::Words;

    fn read(line: &str) -> Result<Words, String> {
        let words = line.split(' ').map(str::to_owned);
        Words::read(words).map_err(|error| error.to_string())
    }

    #[test]
    fn options_stand_anywhere_and_nodes_are_not_looked_at() {
        let words = read("-n rabbit@here -q set_policy --vhost=a p ^x {} --priority 3").unwrap();
        let (verb, arguments) = words.split_verb().unwrap();
        assert_eq!(
            (verb, arguments.as_slice()),
            ("set_policy", &["p", "^x", "{}"][..])
        );
        assert_eq!((words.vhost(), words.option("priority")), ("a", Some("3")));
        assert!(words.has("quiet") && !words.has("silent"));
    }

    #[test]
    fn what_is_no_option_is_refused_and_dashes_can_be_said() {
        assert!(read("list_queues --nope").unwrap_err().contains("--nope"));
        assert_eq!(read("x -p").unwrap_err(), "-p needs a value");
        let words = read("add_user u -- -secret").unwrap();
        assert_eq!(words.split_verb().unwrap().1, ["u", "-secret"]);
        // What the Java client's tests ask to see the verbs.
        assert_eq!(read("-n node ").unwrap().split_verb(), None);
    }
}
