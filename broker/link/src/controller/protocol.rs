//! The questions to the controller. They share the service of the source's own questions.

use std::sync::Arc;

use api::admin::LinkSelection;
use broker_peer::{Encode, Json, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Controller;
use crate::{Action, Source};

/// The asking broker, its clock and its counter.
pub(super) type ActionId = (BrokerId, i64, u64);

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question<Q> {
    /// The answer is a `LinkStatus`.
    Status { link: String },
    /// Starts the action, or waits for the one with this id. The answer is an `Option<LinkReport>`.
    Act {
        /// Release 0.3.0 neither sends nor reads it for a link from Kafka. The only answer is then the report.
        id: Option<ActionId>,
        #[serde(flatten)]
        request: Request,
    },
    #[serde(untagged)]
    Source(Q),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) link: String,
    pub(super) action: Action,
    pub(super) selection: LinkSelection,
}

impl<Q> broker_peer::Question for Question<Q>
where
    Q: broker_peer::Question + Serialize + DeserializeOwned,
{
    const SERVICE: Service = Q::SERVICE;
    type Codec = Json;
}

impl<S: Source> Controller<S> {
    pub(super) fn serve(self: &Arc<Self>) {
        let controller = Arc::downgrade(self);
        self.mesh.serve_questions(
            move |question: Question<S::Question>| -> BoxFuture<'static, Option<Bytes>> {
                let controller = controller.upgrade();
                Box::pin(async move { controller?.answer(question).await })
            },
        );
    }

    async fn answer(self: Arc<Self>, question: Question<S::Question>) -> Option<Bytes> {
        match question {
            Question::Source(question) => Arc::clone(&self.source).answer(question).await,
            _ if !self.metadata.is_controller() => None,
            Question::Status { link } => Some(Json::encode(&self.source.status(&link)?)),
            Question::Act { id, request } => {
                Some(Json::encode(&self.answer_action(id, request).await.ok()?))
            }
        }
    }
}
