//! The identity of a topic, a queue, an exchange or a group.

use std::fmt;

use machine::metadata::image::Destination;
use machine::metadata::owner::{self, Owned};

use crate::backend::Path;
use crate::view::{Command, Link, Span};

/// The name of the default exchange in permissions and in paths.
pub(crate) const DEFAULT_EXCHANGE: &str = "amq.default";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Kind {
    Exchange,
    Queue,
    Topic,
    Group,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Object<'a> {
    pub(crate) kind: Kind,
    /// Empty for a topic or a group.
    pub(crate) vhost: &'a str,
    pub(crate) name: &'a str,
}

impl Kind {
    pub(crate) const ALL: [Self; 4] = [Self::Topic, Self::Queue, Self::Exchange, Self::Group];

    /// Also the path of its page.
    pub(crate) fn name(self) -> &'static str {
        self.plural().trim_end_matches('s')
    }

    /// Also the path of its list.
    pub(crate) fn plural(self) -> &'static str {
        match self {
            Self::Exchange => "exchanges",
            Self::Queue => "queues",
            Self::Topic => "topics",
            Self::Group => "groups",
        }
    }

    pub(crate) fn is_amqp(self) -> bool {
        matches!(self, Self::Exchange | Self::Queue)
    }
}

impl<'a> Object<'a> {
    pub(crate) fn topic(name: &'a str) -> Self {
        Self {
            kind: Kind::Topic,
            vhost: "",
            name,
        }
    }

    pub(crate) fn group(name: &'a str) -> Self {
        Self {
            kind: Kind::Group,
            vhost: "",
            name,
        }
    }

    pub(crate) fn queue(vhost: &'a str, name: &'a str) -> Self {
        Self {
            kind: Kind::Queue,
            vhost,
            name,
        }
    }

    pub(crate) fn exchange(vhost: &'a str, name: &'a str) -> Self {
        Self {
            kind: Kind::Exchange,
            vhost,
            name: if name == DEFAULT_EXCHANGE { "" } else { name },
        }
    }

    pub(crate) fn bound(vhost: &'a str, destination: &'a Destination) -> Self {
        match destination {
            Destination::Queue(name) => Self::queue(vhost, name),
            Destination::Exchange(name) => Self::exchange(vhost, name),
        }
    }

    pub(crate) fn label(self) -> &'a str {
        if self.kind == Kind::Exchange && self.name.is_empty() {
            DEFAULT_EXCHANGE
        } else {
            self.name
        }
    }

    /// Its own page.
    pub(crate) fn page(self) -> Link {
        self.named_in(Link::to(self.kind.name()))
    }

    /// Another page about it.
    pub(crate) fn link(self, path: &'static str) -> Link {
        self.named_in(Link::to(path).with("kind", self.kind.name()))
    }

    pub(crate) fn span(self) -> Span {
        Span::name(self.label()).link(self.page())
    }

    pub(crate) fn admin_path(self) -> Path {
        let parent = if self.kind.is_amqp() {
            Path::admin("vhosts").and(self.vhost)
        } else {
            Path::admin("")
        };
        parent.and(self.kind.plural()).and(self.name)
    }

    pub(crate) fn management_path(self) -> Path {
        Path::management(self.kind.plural())
            .and(self.vhost)
            .and(self.label())
    }

    /// `millrace KIND VERB NAME`.
    pub(crate) fn command(self, verb: &str) -> Command {
        Command::new(&format!("{} {verb}", self.kind.name()))
            .word(self.name)
            .vhost(self.vhost)
    }

    pub(crate) fn owned(self) -> Owned {
        let kind = match self.kind {
            Kind::Exchange => owner::Kind::Exchange,
            Kind::Queue => owner::Kind::Queue,
            Kind::Topic => owner::Kind::Topic,
            Kind::Group => owner::Kind::Group,
        };
        Owned {
            kind,
            vhost: self.vhost.to_owned(),
            name: self.name.to_owned(),
        }
    }

    fn named_in(self, link: Link) -> Link {
        link.with("vhost", if self.vhost == "/" { "" } else { self.vhost })
            .with("name", self.label())
    }
}

impl fmt::Display for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} '{}'", self.kind.name(), self.label())
    }
}
