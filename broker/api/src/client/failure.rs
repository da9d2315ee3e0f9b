//! Failure policies, parked keys of groups, and dead letters.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{
    DeadLetterQueue, DeadLetterTopic, FailurePolicy, GroupFailures, GroupParked, GroupResolve,
    LetterJob, LetterJobSpec, LetterPage, LetterSearch, LetterStore, Resolved,
};

impl Admin {
    pub async fn failures(&self, group: &str) -> Result<GroupFailures, Error> {
        self.get(&["v1", "groups", group, "failures"]).await
    }

    pub async fn put_failure_policy(
        &self,
        group: &str,
        policy: &FailurePolicy,
    ) -> Result<GroupFailures, Error> {
        self.json(
            Method::PUT,
            &["v1", "groups", group, "failures"],
            &[],
            policy,
        )
        .await
    }

    /// With `delete_topics`, the topics that the brokers created for the group go too, with all their records.
    pub async fn delete_failure_policy(
        &self,
        group: &str,
        delete_topics: bool,
    ) -> Result<(), Error> {
        let query = [("delete_topics", delete_topics.to_string())];
        self.empty(
            Method::DELETE,
            &["v1", "groups", group, "failures"],
            &query,
            &(),
        )
        .await
    }

    pub async fn parked_of_group(&self, group: &str) -> Result<GroupParked, Error> {
        self.get(&["v1", "parked", group]).await
    }

    pub async fn resolve_of_group(
        &self,
        group: &str,
        resolve: &GroupResolve,
    ) -> Result<Resolved, Error> {
        self.json(Method::POST, &["v1", "parked", group], &[], resolve)
            .await
    }

    pub async fn dead_letter_topics(&self) -> Result<Vec<DeadLetterTopic>, Error> {
        self.get(&["v1", "dead-letters"]).await
    }

    /// Release 0.2.0 answers `not_found`.
    pub async fn dead_letter_queues(&self) -> Result<Vec<DeadLetterQueue>, Error> {
        self.get(&["v1", "dead-letters", "queues"]).await
    }

    pub async fn search_letters(
        &self,
        store: &LetterStore,
        search: &LetterSearch,
    ) -> Result<LetterPage, Error> {
        self.json(
            Method::POST,
            &["v1", "dead-letters", &store.name, "search"],
            &query(store),
            search,
        )
        .await
    }

    pub async fn letter_jobs(&self, store: &LetterStore) -> Result<Vec<LetterJob>, Error> {
        self.json(
            Method::GET,
            &["v1", "dead-letters", &store.name, "jobs"],
            &query(store),
            &(),
        )
        .await
    }

    /// A known id returns its job, and starts nothing.
    pub async fn start_letter_job(
        &self,
        store: &LetterStore,
        id: &str,
        spec: &LetterJobSpec,
    ) -> Result<LetterJob, Error> {
        self.json(
            Method::PUT,
            &["v1", "dead-letters", &store.name, "jobs", id],
            &query(store),
            spec,
        )
        .await
    }

    pub async fn cancel_letter_job(
        &self,
        store: &LetterStore,
        id: &str,
    ) -> Result<LetterJob, Error> {
        self.json(
            Method::DELETE,
            &["v1", "dead-letters", &store.name, "jobs", id],
            &query(store),
            &(),
        )
        .await
    }
}

fn query(store: &LetterStore) -> Vec<(&'static str, String)> {
    Vec::from_iter(store.vhost.clone().map(|vhost| ("vhost", vhost)))
}
