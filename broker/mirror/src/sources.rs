//! This broker's [`Source`] for each link.

use std::collections::HashMap;
use std::sync::Arc;

use broker_metadata::Handle;
use broker_outbound::Outbound;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use machine::metadata::link::{Definition, Link};
use parking_lot::Mutex;

use crate::client::{Error, Login, Source};

/// Opens a link's credentials at the first use, and drops its source when the link changes. Cheap to clone.
#[derive(Clone)]
pub struct Sources(Arc<Inner>);

struct Inner {
    metadata: Handle,
    outbound: Outbound,
    by_name: Mutex<HashMap<String, Cached>>,
}

#[derive(Clone)]
struct Cached {
    link: u64,
    definition: Definition,
    source: Source,
}

impl Cached {
    /// A change of the link's other fields keeps its connections.
    fn is_of(&self, link: &Link) -> bool {
        self.link == link.id
            && self.definition.spec == link.definition.spec
            && self.definition.credentials == link.definition.credentials
    }
}

impl Sources {
    pub fn new(metadata: Handle, outbound: Outbound) -> Self {
        Self(Arc::new(Inner {
            metadata,
            outbound,
            by_name: Mutex::default(),
        }))
    }

    /// The source of the link as it is defined now. After a change, the old one fails with [`Error::Replaced`].
    pub fn of<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Source, Error>> {
        Box::pin(async move {
            let link = self.0.metadata.image().links.by_name.get(name).cloned();
            let link = link.ok_or_else(|| Error::NoLink(name.to_owned()))?;
            if let Some(source) = current(&self.0.by_name.lock(), name, &link) {
                return Ok(source);
            }
            let source = self.open(name, &link).await?;
            let mut by_name = self.0.by_name.lock();
            if let Some(source) = current(&by_name, name, &link) {
                return Ok(source);
            }
            let cached = Cached {
                link: link.id,
                definition: link.definition.clone(),
                source: source.clone(),
            };
            by_name.insert(name.to_owned(), cached.clone());
            tokio::spawn(self.clone().retire_on_change(name.to_owned(), cached));
            Ok(source)
        })
    }

    async fn open(&self, name: &str, link: &Link) -> Result<Source, Error> {
        let spec = broker_outbound::link_spec(link).and_then(|spec| spec.kafka);
        let spec = spec.ok_or_else(|| Error::NoLink(name.to_owned()))?;
        let credentials = match self.0.outbound.link_credentials(name, link).await {
            Ok(credentials) => credentials,
            Err(broker_outbound::Error::NoKey) => return Err(Error::NeedsCredentials),
            Err(error) => return Err(Error::Credentials(error.to_string())),
        };
        let login = Login::from_credentials(&credentials).map_err(Error::Credentials)?;
        Ok(Source::new(self.0.outbound.clone(), spec.bootstrap, login))
    }

    async fn retire_on_change(self, name: String, cached: Cached) {
        let has_changed = |image: &Arc<Image>| {
            let link = image.links.by_name.get(name.as_str());
            !link.is_some_and(|link| cached.is_of(link))
        };
        drop(self.0.metadata.watch().wait_for(has_changed).await);
        cached.source.retire();
        let mut by_name = self.0.by_name.lock();
        if by_name
            .get(&name)
            .is_some_and(|other| other.source.is_same(&cached.source))
        {
            by_name.remove(&name);
        }
    }
}

fn current(by_name: &HashMap<String, Cached>, name: &str, link: &Link) -> Option<Source> {
    let cached = by_name.get(name).filter(|cached| cached.is_of(link))?;
    Some(cached.source.clone())
}
