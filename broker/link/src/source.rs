//! The part of a link that depends on the kind of its source.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::{LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkStatus};
use broker_peer::{Json, Question};
use bytes::Bytes;
use machine::metadata::image::Image;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Action, InvalidSpec};

/// By the name of the link.
pub type Sessions<S> = BTreeMap<Arc<str>, <S as Source>::Session>;

/// One kind of source. Each broker has one value of it, for all links of that kind.
///
/// An action runs on the controller, with a current image. It must be repeatable, because the next controller gets an
/// action that was not answered.
pub trait Source: Send + Sync + 'static {
    /// The input from which the task of a link starts. Another value replaces the task.
    type Session: Clone + PartialEq + Send + Sync;

    /// The source's own questions between brokers. Their service also carries `Status` and `Act`, so no variant has those names.
    type Question: Question<Codec = Json> + Serialize + DeserializeOwned;

    /// If false, [`Self::verify`] runs on the broker that was asked, and needs no controller.
    const VERIFIES_ON_CONTROLLER: bool;

    /// See [`LinkKind::validate`](crate::LinkKind::validate).
    fn validate(spec: &LinkSpec, credentials: Option<&LinkCredentials>) -> Result<(), InvalidSpec>;

    /// See [`LinkKind::check`](crate::LinkKind::check). It runs on the broker that was asked.
    fn check(
        &self,
        link: &str,
        spec: &LinkSpec,
        credentials: &LinkCredentials,
    ) -> impl Future<Output = LinkReport> + Send;

    /// The links that need a task. The result depends only on the image's links and mirrors.
    fn sessions(image: &Image) -> Sessions<Self>;

    /// The controller's task for one link.
    fn follow(
        self: Arc<Self>,
        link: Arc<str>,
        session: Self::Session,
    ) -> impl Future<Output = ()> + Send;

    /// Forgets the observations of every link that is not in `sessions`.
    fn retain(&self, sessions: &Sessions<Self>);

    /// From the image and this broker's observations. A link that nothing else describes is `Copying`.
    /// `None` if the image lacks the link.
    fn status(&self, link: &str) -> Option<LinkStatus>;

    fn verify(
        &self,
        link: &str,
        selection: &LinkSelection,
    ) -> impl Future<Output = LinkReport> + Send;

    fn promote(
        &self,
        link: &str,
        selection: &LinkSelection,
    ) -> impl Future<Output = LinkReport> + Send;

    fn fail_over(
        &self,
        link: &str,
        selection: &LinkSelection,
    ) -> impl Future<Output = LinkReport> + Send;

    fn resync(
        &self,
        link: &str,
        selection: &LinkSelection,
    ) -> impl Future<Output = LinkReport> + Send;

    /// Logs the end of an action on the controller. Each source has its own log target.
    fn log(link: &str, action: Action, report: &LinkReport);

    /// Answers on any broker. `None` if this broker cannot answer.
    fn answer(
        self: Arc<Self>,
        question: Self::Question,
    ) -> impl Future<Output = Option<Bytes>> + Send;
}
