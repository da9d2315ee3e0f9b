//! Finds the topics that an administrator wants changed. Kafka has its controller look, which knows every
//! topic; the image of a broker may be an entry behind that of the one through which a topic was created.

use std::sync::Arc;

use machine::metadata::image::{Image, Topic};
use tokio::sync::OnceCell;
use uuid::Uuid;

use super::Failure;
use crate::{Front, directory};

/// Topics as one request finds them.
pub(crate) struct Lookup<'a> {
    front: &'a Front,
    /// Set once the image is as new as the request.
    caught_up: OnceCell<()>,
}

impl<'a> Lookup<'a> {
    pub(crate) fn new(front: &'a Front) -> Self {
        Self {
            front,
            caught_up: OnceCell::new(),
        }
    }

    /// The topic of that id or, where it is nil, of that name. Waits only for one that is not known here, and
    /// once a request.
    pub(crate) async fn find(&self, name: &str, id: Uuid) -> Result<Option<Arc<Topic>>, Failure> {
        let metadata = &self.front.metadata;
        let known = || directory::topic(&metadata.image(), name, id).cloned();
        if let Some(topic) = known() {
            return Ok(Some(topic));
        }
        self.catch_up().await?;
        Ok(known())
    }

    /// An image that has each of these topics that there is, named as for [`Self::find`].
    pub(crate) async fn image(&self, wanted: &[(&str, Uuid)]) -> Result<Arc<Image>, Failure> {
        let image = self.front.metadata.image();
        let is_known = |(name, id): &(&str, Uuid)| directory::topic(&image, name, *id).is_some();
        if wanted.iter().all(is_known) {
            return Ok(image);
        }
        self.catch_up().await?;
        Ok(self.front.metadata.image())
    }

    pub(crate) async fn catch_up(&self) -> Result<(), Failure> {
        let caught_up = || self.front.metadata.catch_up_together();
        self.caught_up.get_or_try_init(caught_up).await?;
        Ok(())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use crate::testing;
    use broker_coordinator::OFFSETS_TOPIC;

    #[tokio::test]
    async fn only_an_unknown_topic_is_asked_for_and_once_a_request() {
        let front = testing::serve("").await.front;
        let index = || front.metadata.image().index;
        let before = index();
        let lookup = Lookup::new(&front);
        let found = async |name| lookup.find(name, Uuid::nil()).await.ok().unwrap();
        assert!(found(OFFSETS_TOPIC).await.is_some());
        assert_eq!(index(), before);
        assert!(found("unknown").await.is_none());
        assert!(found("neither").await.is_none());
        assert_eq!(index(), before + 1);
    }
}
