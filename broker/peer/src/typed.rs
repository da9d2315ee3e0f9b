//! Typed questions and answers over the mesh's byte calls.
//!
//! A service names its question type and its codec once, in [`Question`]. Brokers of two releases talk to each other
//! during an upgrade, so a service never changes its codec, and an enum gets new variants only at its end. A new
//! service uses [`Json`].
//!
//! An empty answer means that the broker cannot answer. It is also the answer to a question of a later release.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::{Error, Handler, Mesh, Service};

#[cfg(test)]
mod tests;

/// The requests of one service.
pub trait Question: Sized + Send + Sync + 'static {
    const SERVICE: Service;
    /// Encodes the question and its answers.
    type Codec: Encode<Self> + Decode<Self>;
}

/// A codec that can write a `T`.
pub trait Encode<T> {
    fn encode(value: &T) -> Bytes;
}

/// A codec that can read a `T`.
pub trait Decode<T> {
    fn decode(bytes: Bytes) -> Option<T>;
}

/// The codec for any serde type.
pub struct Json;

impl<T: Serialize> Encode<T> for Json {
    fn encode(value: &T) -> Bytes {
        serde_json::to_vec(value).unwrap_or_default().into()
    }
}

impl<T: DeserializeOwned> Decode<T> for Json {
    fn decode(bytes: Bytes) -> Option<T> {
        serde_json::from_slice(&bytes).ok()
    }
}

/// Why a question got no answer. The question may have had its effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unanswered {
    #[error(transparent)]
    Call(#[from] Error),
    /// The codec cannot read the answer. Most codecs refuse an empty one.
    #[error("broker {0} cannot answer the request")]
    Unreadable(BrokerId),
}

impl Mesh {
    /// Asks one broker, which may be this one. A peer has [`Mesh::call_timeout`] to answer.
    pub async fn ask<Q: Question, A>(&self, to: BrokerId, question: &Q) -> Result<A, Unanswered>
    where
        Q::Codec: Decode<A>,
    {
        let answer = self.call(to, Q::SERVICE, encode(question)).await?;
        <Q::Codec as Decode<A>>::decode(answer).ok_or(Unanswered::Unreadable(to))
    }

    /// As [`Mesh::ask`], with a time limit that also holds for this broker.
    pub async fn ask_within<Q: Question, A>(
        &self,
        to: BrokerId,
        question: &Q,
        within: Duration,
    ) -> Result<A, Unanswered>
    where
        Q::Codec: Decode<A>,
    {
        let asked = timeout(within, self.ask(to, question)).await;
        asked.map_err(|_| Error::Timeout(to))?
    }

    /// Asks this broker and all live peers at once. A broker without a readable answer in time is left out.
    pub async fn ask_all<Q: Question, A>(
        &self,
        question: &Q,
        within: Duration,
    ) -> Vec<(BrokerId, A)>
    where
        Q::Codec: Decode<A>,
    {
        let answers = self.call_all(Q::SERVICE, encode(question), within).await;
        let decode = |(broker, answer)| Some((broker, <Q::Codec as Decode<A>>::decode(answer)?));
        answers.into_iter().filter_map(decode).collect()
    }

    /// Serves the questions of `Q`'s service from now on. `answer` encodes with `Q`'s codec, or returns `None` if this
    /// broker cannot answer.
    pub fn serve_questions<Q, F>(&self, answer: impl Fn(Q) -> F + Send + Sync + 'static)
    where
        Q: Question,
        F: Future<Output = Option<Bytes>> + Send + 'static,
    {
        let server = Server {
            answer: Arc::new(answer),
            this: self.this_broker(),
            answer_bytes_max: self.frame_bytes_max(),
            question: PhantomData,
        };
        self.serve(Q::SERVICE, Arc::new(server));
    }
}

fn encode<Q: Question>(question: &Q) -> Bytes {
    Q::Codec::encode(question)
}

struct Server<Q, S> {
    answer: Arc<S>,
    this: BrokerId,
    answer_bytes_max: usize,
    question: PhantomData<Q>,
}

impl<Q, S, F> Handler for Server<Q, S>
where
    Q: Question,
    S: Fn(Q) -> F + Send + Sync + 'static,
    F: Future<Output = Option<Bytes>> + Send + 'static,
{
    fn call(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let answer = Arc::clone(&self.answer);
        let bytes_max = (from != self.this).then_some(self.answer_bytes_max);
        Box::pin(async move {
            let Some(question) = Q::Codec::decode(request) else {
                tracing::warn!(
                    peer = %from,
                    service = ?Q::SERVICE,
                    "request is unreadable; the peer may run a later release"
                );
                return Bytes::new();
            };
            let answer = answer(question).await.unwrap_or_default();
            withhold_oversized(answer, Q::SERVICE, bytes_max)
        })
    }
}

/// Withholds an answer that is longer than a frame. It would close the connection, which also carries replication.
fn withhold_oversized(answer: Bytes, service: Service, bytes_max: Option<usize>) -> Bytes {
    if bytes_max.is_some_and(|max| answer.len() > max) {
        tracing::warn!(
            ?service,
            bytes = answer.len(),
            "answer to a peer is too large; raise millrace.peer.frame.bytes"
        );
        return Bytes::new();
    }
    answer
}
