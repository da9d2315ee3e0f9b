//! One request of a user who has logged in.

use std::cell::OnceCell;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{Figures, History, HistoryOf, HistorySpan, QueueFigures};
use broker_auth::{Permissions, SessionLogin};
use broker_runtime::clock::wall_ms;
use machine::access::acl::Operation;
use machine::metadata::image::{Image, Queue, Vhost};
use tokio::runtime::Handle;

use crate::access::Access;
use crate::backend::READ_TIMEOUT;
use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::server::Console;
use crate::view::Link;

pub(crate) struct Visit {
    pub(crate) console: Arc<Console>,
    pub(crate) user: SessionLogin,
    pub(crate) access: Access,
    pub(crate) image: Arc<Image>,
    pub(crate) now_ms: i64,
    pub(crate) query: Input,
    /// The body of a POST.
    pub(crate) form: Option<Input>,
    pub(crate) form_token: String,
    pub(crate) path: &'static str,
    figures: OnceCell<Arc<Figures>>,
}

impl Visit {
    pub(crate) fn new(
        console: Arc<Console>,
        user: SessionLogin,
        path: &'static str,
        query: Input,
        form: Option<Input>,
        form_token: String,
    ) -> Self {
        let image = console.parts.metadata.image();
        let permissions =
            Permissions::new(&console.parts.security, user.origin.clone(), &user.login);
        let access = Access::new(image.clone(), user.login.clone(), permissions);
        Self {
            console,
            user,
            access,
            image,
            now_ms: wall_ms(),
            query,
            form,
            form_token,
            path,
            figures: OnceCell::new(),
        }
    }

    /// This page with its query.
    pub(crate) fn here(&self) -> Link {
        Link::to(self.path).with_all(&self.query).without(&["done"])
    }

    pub(crate) fn vhost(&self) -> &str {
        if self.query.has("vhost") {
            self.query.text("vhost")
        } else {
            "/"
        }
    }

    /// The virtual hosts that the user may enter.
    pub(crate) fn vhosts(&self) -> impl Iterator<Item = (&str, &Vhost)> {
        self.image
            .vhosts
            .iter()
            .map(|(name, vhost)| (&**name, &**vhost))
            .filter(|(name, _)| self.access.enters(name))
    }

    /// The object that the query names. The rights come first, so a refusal does not tell whether it exists.
    pub(crate) fn object(&self, kinds: &[Kind], operation: Operation) -> Result<Object<'_>> {
        let is_named = |kind: &&Kind| kinds.len() == 1 || kind.name() == self.query.text("kind");
        let kind = kinds
            .iter()
            .find(is_named)
            .ok_or_else(|| Problem::not_found("the address names no object that has this page"))?;
        let name = self.query.text("name");
        let object = match kind {
            Kind::Topic => Object::topic(name),
            Kind::Group => Object::group(name),
            Kind::Queue => Object::queue(self.vhost(), name),
            Kind::Exchange => Object::exchange(self.vhost(), name),
        };
        self.access.check(operation, object)?;
        if object.kind == Kind::Group || self.exists(object) {
            Ok(object)
        } else {
            Err(missing(object))
        }
    }

    pub(crate) fn exists(&self, object: Object<'_>) -> bool {
        match object.kind {
            Kind::Topic => self.image.topic_names.contains_key(object.name),
            Kind::Queue => self.queue(object).is_ok(),
            Kind::Exchange => self
                .image
                .vhosts
                .get(object.vhost)
                .is_some_and(|vhost| vhost.exchanges.contains_key(object.name)),
            Kind::Group => self.figures().groups.contains_key(object.name),
        }
    }

    /// The objects of one kind that the user may see, by virtual host and name.
    pub(crate) fn objects(&self, kind: Kind) -> Vec<Object<'_>> {
        let mut all: Vec<_> = match kind {
            Kind::Topic => self
                .image
                .topic_names
                .keys()
                .map(|name| Object::topic(name))
                .collect(),
            Kind::Group => self
                .figures()
                .groups
                .keys()
                .map(|name| Object::group(name))
                .collect(),
            Kind::Queue => {
                return self
                    .vhosts()
                    .flat_map(|(vhost, of)| {
                        of.queues.keys().map(move |name| Object::queue(vhost, name))
                    })
                    .collect();
            }
            Kind::Exchange => {
                return self
                    .vhosts()
                    .flat_map(|(vhost, of)| {
                        of.exchanges
                            .keys()
                            .map(move |name| Object::exchange(vhost, name))
                    })
                    .collect();
            }
        };
        all.retain(|object| self.access.sees(*object));
        all
    }

    pub(crate) fn queue(&self, object: Object<'_>) -> Result<(&Vhost, &Queue)> {
        let found = self
            .image
            .vhosts
            .get(object.vhost)
            .and_then(|vhost| Some((&**vhost, &**vhost.queues.get(object.name)?)));
        found.ok_or_else(|| missing(object))
    }

    /// Whether a page offers a change.
    pub(crate) fn offers(&self, operation: Operation, object: Object<'_>) -> bool {
        !self.console.is_read_only && self.access.may(operation, object)
    }

    pub(crate) fn figures(&self) -> &Figures {
        self.figures.get_or_init(|| {
            self.wait(READ_TIMEOUT, self.console.parts.survey.figures())
                .unwrap_or_else(|_| {
                    Arc::new(Figures {
                        unanswered: self.image.brokers.keys().map(|id| id.0).collect(),
                        ..Figures::default()
                    })
                })
        })
    }

    /// The brokers that did not answer, if the page has used the survey.
    pub(crate) fn unanswered(&self) -> &[i32] {
        self.figures
            .get()
            .map_or(&[], |figures| &figures.unanswered)
    }

    pub(crate) fn queue_figures(&self, queue: Object<'_>) -> Option<&QueueFigures> {
        self.figures().queues.get(queue.vhost)?.get(queue.name)
    }

    pub(crate) fn history(&self, of: HistoryOf) -> History {
        let span = if self.query.text("span") == "day" {
            HistorySpan::Day
        } else {
            HistorySpan::Hour
        };
        self.wait(READ_TIMEOUT, self.console.parts.survey.history(of, span))
            .unwrap_or_default()
    }

    /// Blocks this page's thread.
    pub(crate) fn wait<T>(&self, limit: Duration, work: impl Future<Output = T>) -> Result<T> {
        let limited = async { tokio::time::timeout(limit, work).await };
        match Handle::current().block_on(self.console.parts.stop.run_until_cancelled(limited)) {
            Some(Ok(answer)) => Ok(answer),
            Some(Err(_)) => Err(Problem::unavailable(format!(
                "the brokers gave no answer within {} s",
                limit.as_secs()
            ))),
            None => Err(Problem::unavailable(
                "this broker is stopping; load the page again",
            )),
        }
    }
}

pub(crate) fn missing(object: Object<'_>) -> Problem {
    Problem::not_found(format!("there is no {object}; it may have been deleted"))
}
