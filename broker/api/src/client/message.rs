//! The message browser and the routing tester.

use std::sync::atomic::Ordering;

use reqwest::Method;

use super::{Admin, Error, REQUEST_TIMEOUT, decode, is_starting, join};
use crate::admin::{
    MessagePage, MessageSearch, PartitionOffsets, Produce, Produced, RouteTest, RouteTrace, Trim,
    Trimmed,
};

impl Admin {
    pub async fn search_topic(
        &self,
        name: &str,
        search: &MessageSearch,
    ) -> Result<MessagePage, Error> {
        self.json(Method::POST, &["v1", "topics", name, "search"], &[], search)
            .await
    }

    pub async fn search_queue(
        &self,
        vhost: &str,
        name: &str,
        search: &MessageSearch,
    ) -> Result<MessagePage, Error> {
        let path = ["v1", "vhosts", vhost, "queues", name, "search"];
        self.json(Method::POST, &path, &[], search).await
    }

    pub async fn topic_offsets(&self, name: &str) -> Result<Vec<PartitionOffsets>, Error> {
        self.get(&["v1", "topics", name, "offsets"]).await
    }

    pub async fn trim_topic(&self, name: &str, trim: &Trim) -> Result<Vec<Trimmed>, Error> {
        self.json(Method::POST, &["v1", "topics", name, "trim"], &[], trim)
            .await
    }

    pub async fn test_route(&self, vhost: &str, test: &RouteTest) -> Result<RouteTrace, Error> {
        self.json(Method::POST, &["v1", "vhosts", vhost, "route"], &[], test)
            .await
    }

    /// Writes the records before the first invalid one; see [`Produced::failure`]. A second copy of this request would write
    /// them again, so it goes to another broker only if the last one cannot have read it.
    pub async fn produce(&self, name: &str, produce: &Produce) -> Result<Produced, Error> {
        let inner = &*self.inner;
        let brokers = inner.brokers.iter().enumerate().cycle();
        let brokers = brokers.skip(inner.preferred.load(Ordering::Relaxed));
        let mut outcome = Err(Error::NoAddress);
        for (index, broker) in brokers.take(inner.brokers.len()) {
            let url = join(broker, &["v1", "topics", name, "records"]);
            let mut request = inner.http.post(url.clone()).query(&[("partial", "true")]);
            if let Some(login) = &inner.login {
                request = login.add_to(request);
            }
            let sent = request.timeout(REQUEST_TIMEOUT).json(produce).send().await;
            let is_unread = sent
                .as_ref()
                .map_or_else(reqwest::Error::is_connect, is_starting);
            outcome = match sent {
                Ok(response) => decode(&url, response).await,
                Err(source) => Err(Error::Unreachable {
                    tried: broker.authority().to_owned(),
                    source,
                }),
            };
            if !is_unread {
                inner.preferred.store(index, Ordering::Relaxed);
                break;
            }
        }
        outcome
    }
}
