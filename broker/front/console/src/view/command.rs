//! The command line that does the same as a page, quoted for bash and zsh.

use std::fmt::{self, Display};

#[derive(Clone, Debug)]
pub(crate) struct Command {
    verb: String,
    words: Vec<String>,
    flags: String,
}

impl Command {
    pub(crate) fn new(verb: &str) -> Self {
        Self {
            verb: verb.to_owned(),
            words: Vec::new(),
            flags: String::new(),
        }
    }

    pub(crate) fn word(mut self, word: impl Display) -> Self {
        self.words.push(word.to_string());
        self
    }

    /// An empty value leaves the flag out.
    pub(crate) fn flag(mut self, name: &str, value: impl Display) -> Self {
        let value = value.to_string();
        if !value.is_empty() {
            self.flags += &format!(
                " {}{name}{}{}",
                if name.len() == 1 { "-" } else { "--" },
                if value.starts_with('-') { '=' } else { ' ' },
                quoted(&value)
            );
        }
        self
    }

    pub(crate) fn option(self, name: &str, value: Option<impl Display>) -> Self {
        value
            .into_iter()
            .fold(self, |command, value| command.flag(name, value))
    }

    pub(crate) fn time(self, name: &str, ms: Option<i64>) -> Self {
        self.option(
            name,
            ms.and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok()),
        )
    }

    pub(crate) fn pairs<K: Display, V: Display>(
        self,
        name: &str,
        pairs: impl IntoIterator<Item = (K, V)>,
    ) -> Self {
        pairs.into_iter().fold(self, |command, (key, value)| {
            command.flag(name, format!("{key}={value}"))
        })
    }

    pub(crate) fn switch(mut self, name: &str, is_on: bool) -> Self {
        if is_on {
            self.flags += &format!(" --{name}");
        }
        self
    }

    pub(crate) fn vhost(self, vhost: &str) -> Self {
        self.flag("vhost", if vhost == "/" { "" } else { vhost })
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { verb, words, flags } = self;
        let names = words
            .iter()
            .fold(String::new(), |names, word| names + " " + &quoted(word));
        if words.iter().any(|word| word.starts_with('-')) {
            write!(f, "millrace {verb}{flags} --{names}")
        } else {
            write!(f, "millrace {verb}{names}{flags}")
        }
    }
}

/// Libraries for shell words leave control characters as they are, and a page must not show those.
fn quoted(word: &str) -> String {
    if !word.is_empty()
        && !word.starts_with('=')
        && word
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_./:@=,".contains(&byte))
    {
        word.to_owned()
    } else if api::escape::line(word) == word && !word.contains('\\') {
        format!("'{}'", word.replace('\'', r"'\''"))
    } else {
        format!(
            "$'{}'",
            api::escape::line(
                &word
                    .replace('\\', r"\x5c")
                    .replace('\'', r"\x27")
                    .replace('!', r"\x21")
            )
        )
    }
}
