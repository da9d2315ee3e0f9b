//! Requests about links.

use std::time::Duration;

use reqwest::Method;
use serde::Serialize;

use super::{Admin, Error, decode};
use crate::admin::{Link, LinkReport, LinkRequest, LinkSelection, Put};

/// `verify` reads both sides, and the promotion of a RabbitMQ link drains its queues.
const ACTION_TIMEOUT: Duration = Duration::from_secs(86_400);
/// A check makes many requests to the source.
const CHECK_TIMEOUT: Duration = Duration::from_secs(300);

impl Admin {
    pub async fn links(&self) -> Result<Vec<Link>, Error> {
        self.get(&["v1", "links"]).await
    }

    pub async fn link(&self, name: &str) -> Result<Link, Error> {
        self.get(&["v1", "links", name]).await
    }

    pub async fn put_link(&self, name: &str, request: &LinkRequest) -> Result<Put<Link>, Error> {
        self.json(Method::PUT, &["v1", "links", name], &[], request)
            .await
    }

    /// Promotes nothing and deletes no data.
    pub async fn delete_link(&self, name: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "links", name], &[], &())
            .await
    }

    /// Changes nothing. The link need not exist.
    pub async fn check_link(&self, name: &str, request: &LinkRequest) -> Result<LinkReport, Error> {
        self.link_report(name, "check", request, CHECK_TIMEOUT)
            .await
    }

    pub async fn pause_link(&self, name: &str) -> Result<Link, Error> {
        self.json(Method::POST, &["v1", "links", name, "pause"], &[], &())
            .await
    }

    pub async fn resume_link(&self, name: &str) -> Result<Link, Error> {
        self.json(Method::POST, &["v1", "links", name, "resume"], &[], &())
            .await
    }

    pub async fn verify_link(
        &self,
        name: &str,
        selection: &LinkSelection,
    ) -> Result<LinkReport, Error> {
        self.link_report(name, "verify", selection, ACTION_TIMEOUT)
            .await
    }

    /// A promotion that fails its checks is a report, and no error.
    pub async fn promote_link(
        &self,
        name: &str,
        selection: &LinkSelection,
    ) -> Result<LinkReport, Error> {
        self.link_report(name, "promote", selection, ACTION_TIMEOUT)
            .await
    }

    /// Also takes the name of a deleted link whose mirrors remain.
    pub async fn fail_over_link(
        &self,
        name: &str,
        selection: &LinkSelection,
    ) -> Result<LinkReport, Error> {
        self.link_report(name, "fail-over", selection, ACTION_TIMEOUT)
            .await
    }

    pub async fn resync_link(
        &self,
        name: &str,
        selection: &LinkSelection,
    ) -> Result<LinkReport, Error> {
        self.link_report(name, "resync", selection, ACTION_TIMEOUT)
            .await
    }

    async fn link_report(
        &self,
        name: &str,
        action: &str,
        body: &(impl Serialize + Sync),
        timeout: Duration,
    ) -> Result<LinkReport, Error> {
        let path = ["v1", "links", name, action];
        let (url, response) = self.send(Method::POST, &path, &[], body, timeout).await?;
        decode(&url, response).await
    }
}
